/** Runs commands while the cluster time advances, and calls `due` and `wake` as a node does. */
import * as SealedHandlers from "effect-raft/integration/SealedHandlers"
import type { StateMachine } from "effect-raft/StateMachine"
import * as Effect from "effect/Effect"
import { finalReplies } from "../finalReplies.ts"
import { startTimeOf } from "../fixedDate.ts"
import { expectNoMistake } from "./mistakes.ts"
import { canonicalJson } from "./observations.ts"

type Machine = StateMachine["Service"]

/** A log entry that advances the time. It may also carry a command. */
export interface Entry {
  readonly index: number
  readonly now: number
  readonly payload: Uint8Array | undefined
}

/** Ten years, in milliseconds. A later deadline, such as `Number.MAX_SAFE_INTEGER`, stands for never. */
const horizon = 10 * 365 * 86_400_000

/** Bounds the deadlines after the last command, because a periodic timer never ends. */
const maxFinalDeadlines = 20

/** The capabilities that a cluster enables if all of its members run this state machine. */
export const capabilitiesOf = ({ abilities = [] }: Machine) => abilities.filter((each) => !each.startsWith("-"))

export const hasTimers = ({ due, wake }: Machine): boolean => due !== undefined && wake !== undefined

/** Returns the first time after `now` at which a node would call `wake`, or undefined for never. */
export const nextDeadline = (machine: Machine, now: number): number | undefined => {
  const due = machine.due?.(capabilitiesOf(machine)) ?? Number.POSITIVE_INFINITY
  return due <= now + horizon ? Math.max(now + 1, Math.ceil(due)) : undefined
}

/** Applies an entry, and returns its reply and the query results after it. */
export const applyEntry = Effect.fnUntraced(
  function*(machine: Machine, { index, now, payload }: Entry, queries: ReadonlyArray<unknown>) {
    const agreed = capabilitiesOf(machine)
    const due = machine.due?.(agreed) ?? Number.POSITIVE_INFINITY
    if (due <= now) machine.wake?.(now, agreed, { term: 1, index: index - 0.5 })
    expectNoMistake(index, SealedHandlers.checkDeadlines(machine))
    const commands = payload === undefined ? [] : [{ payload, position: { term: 1, index }, now }]
    const replies = (yield* finalReplies(machine, commands)).map(canonicalJson)
    const answers = yield* Effect.forEach(queries, (query) => machine.read(query, index, now))
    return { now, replies, answers: answers.map(canonicalJson) }
  }
)

/**
 * Returns a log of the commands, 1 ms apart, with additional entries at deadlines: up to `deadlinesBetween` after each
 * command, and the remaining ones at the end. It runs `machine` to find the deadlines.
 */
export const logOf = Effect.fnUntraced(
  function*(machine: Machine, commands: ReadonlyArray<Uint8Array>, deadlinesBetween: number) {
    const log: Array<Entry> = []
    const time = () => log.at(-1)?.now ?? startTimeOf(capabilitiesOf(machine))
    const append = (now: number, payload?: Uint8Array) => {
      const entry = { index: 2 + log.length, now, payload }
      log.push(entry)
      return applyEntry(machine, entry, [])
    }
    const passDeadlines = Effect.fnUntraced(function*(limit: number) {
      for (let count = 0; count < limit; count++) {
        const deadline = nextDeadline(machine, time())
        if (deadline === undefined) return
        yield* append(deadline)
      }
    })
    for (const payload of commands) {
      yield* append(time() + 1, payload)
      yield* passDeadlines(deadlinesBetween)
    }
    yield* passDeadlines(maxFinalDeadlines)
    return log
  }
)
