/**
 * Does for a state machine in a test what a node adds at feature level 5: it supplies the date, and tries a command
 * before it enters the log. The state machine itself freezes and checks its state, once `agree` has enabled the seal.
 */
import * as Effect from "effect/Effect"
import { hostedIn } from "../internal/hosting/publicBoundary.ts"
import { tryOr } from "../internal/primitives/resourceErrors.ts"
import { lineOf } from "../internal/reporting/defects.ts"
import { EntryClock } from "../internal/service/seal/entryClock.ts"
import { type Mistake, mistakeIn, mistakeOf } from "../internal/service/seal/mistakes.ts"
import * as Text from "../shared/Text.ts"
import type { Command, StateMachine } from "../StateMachine.ts"

type Machine = StateMachine["Service"]

/**
 * A mistake of a handler, with the message that names it.
 *
 * @category models
 */
export interface Found {
  readonly mistake: Mistake
  readonly message: string
}

/**
 * Recognizes a defect that the seal has caused. Pass a string for one that has lost its tag: the message that a remote
 * client has received, or the line of a log.
 *
 * @category getters
 */
export const find = (defect: unknown): Found | undefined => {
  const mistake = typeof defect === "string" ? mistakeIn(defect) : mistakeOf(defect)
  return mistake && { mistake, message: lineOf(defect) }
}

/** A custom state machine has no seal, and this copy of the package cannot reach that of another. */
const typedIn = (machine: Machine) => tryOr(() => hostedIn(machine), undefined)

/**
 * Sets the date at cluster time 0. The clock then gives every handler and query the date of its `now`. Returns a custom
 * state machine unchanged.
 *
 * @category combinators
 */
export const withDate = (machine: Machine, offset: number): Machine => {
  const hosted = typedIn(machine)
  if (hosted?.typed === undefined) return machine
  const log = { now: 0, date: { index: 0, offset, floor: 0 } }
  hosted.typed.readTimeFrom(log)
  hosted.typed.calendar?.connect({ logged: log.date, forQuery: (time) => time + offset })
  const clock = new EntryClock()
  clock.log = log
  const { apply, read, wake } = machine
  const readNow = read === hosted.machine.read ? hosted.readEagerly ?? read : read
  const at = <A>(now: number, work: () => A): A => {
    log.now = now
    return work()
  }
  return {
    ...machine,
    apply: (commands) => Effect.suspend(() => at(commands.at(-1)?.now ?? log.now, () => apply(commands))),
    read: (query, applied, now = 0) => Effect.suspend(() => clock.at(now, () => readNow(query, applied, now))),
    ...wake && { wake: (now, ...rest) => at(now, () => wake(now, ...rest)) }
  }
}

/**
 * Returns why a node would refuse a command in the state machine's present state, if it would.
 *
 * @category getters
 */
export const tryCommand = (machine: Machine, { payload, position }: Command): Found | undefined => {
  const context = { now: () => 0, maxMillis: 0, nextPosition: () => position }
  const refusal = typedIn(machine)?.typed?.tryCommand(Text.decode(payload), context)
  return refusal && find(refusal)
}

/**
 * Returns the mistake that the last call of a `due` or an `onDue` has made, if any. A node only logs it.
 *
 * @category getters
 */
export const checkDeadlines = (machine: Machine): Found | undefined =>
  typedIn(machine)?.typed?.deadlines.flatMap((each) => {
    const problem = each.problemAt(Number.POSITIVE_INFINITY)
    return (problem && find(`${each.id}: ${problem.description}`)) ?? []
  })[0]
