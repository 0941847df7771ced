/** Gives typed services a plausible date when a suite runs them without a node. */
import * as SealedHandlers from "effect-raft/integration/SealedHandlers"
import type { StateMachine } from "effect-raft/StateMachine"

/** Recorded histories depend on this value, so it must never change. */
export const date = Date.UTC(2027, 0, 1)

/** The time at which a suite starts, given the enabled capabilities. */
export const startTimeOf = (enabled: ReadonlyArray<string>): number =>
  enabled.some((capability) => capability.endsWith("+date")) ? date : 0

/** A service with `time: "date"` gets the date as the time of its commands, so the two must not add up. */
export const withFixedClock = (machine: StateMachine["Service"]): StateMachine["Service"] =>
  SealedHandlers.withDate(machine, date - startTimeOf(machine.abilities ?? []))

/** Returns other state machines unchanged, because their recorded histories were made at time 0. */
export const withFixedDate = (
  machine: StateMachine["Service"],
  enabled: ReadonlyArray<string>
): StateMachine["Service"] =>
  startTimeOf(enabled) === date
    ? {
      ...machine,
      apply: (commands) => machine.apply(commands.map((command) => ({ ...command, now: command.now ?? date }))),
      read: (query, applied, now = date) => machine.read(query, applied, now)
    }
    : machine
