/** Gives a service with `time: "date"` a plausible date when a suite runs it without a node. */
import type { StateMachine } from "effect-raft/StateMachine"

/** Recorded histories depend on this value, so it must never change. */
const now = Date.UTC(2027, 0, 1)

/** Returns other state machines unchanged, because their recorded histories were made at time 0. */
export const withFixedDate = (
  machine: StateMachine["Service"],
  enabled: ReadonlyArray<string>
): StateMachine["Service"] =>
  enabled.some((capability) => capability.endsWith("+date"))
    ? {
      ...machine,
      apply: (commands) => machine.apply(commands.map((command) => ({ ...command, now }))),
      read: (query, applied) => machine.read(query, applied, now)
    }
    : machine
