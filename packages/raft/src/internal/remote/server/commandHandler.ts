/**
 * Answers the commands of a request on a member, which forwards them to the leader.
 *
 * The member checks each payload before it goes into the log, because no node could read a wrong one there. Then the
 * command passes the same door as those of callers on a node.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type { Index } from "../../../engine/data/LogPosition.ts"
import type { State } from "../../../engine/data/State.ts"
import { Busy } from "../../../RaftError.ts"
import * as Text from "../../../shared/Text.ts"
import type { Admission } from "../../commands/admission.ts"
import { mostBytesOf } from "../../commands/entryFormat.ts"
import * as SessionKey from "../../commands/sessions/sessionKey.ts"
import type { Outcome as Delivered, Sessions } from "../../commands/sessions/sessions.ts"
import type { Deadlines } from "../../primitives/deadlines.ts"
import { messageOf } from "../../primitives/defects.ts"
import { Unsupported } from "../../service/codec/codecs.ts"
import type { Described } from "../../service/registry.ts"
import { isExpectedError } from "../../service/stateMachine.ts"
import type { Call, Outcome, Response, RunCommands } from "../protocol/clientMessages.ts"
import type { Operation } from "../protocol/payloadCodecs.ts"
import type { ServedService } from "./queryHandler.ts"
import { fitting, sizeOf } from "./responseLimits.ts"

export interface Options {
  readonly deadlines: Deadlines
  readonly door: Pick<Admission, "isOpenFor" | "refusalOf">
  readonly sessions: Pick<Sessions, "submit">
  readonly wake: () => void
  readonly applied: () => Index
  readonly state: () => State
  readonly nameOf: (key: string) => Index | undefined
  /** The last entry of a session that this member has read. Its state machine may still be at work on it. */
  readonly lastOf: (session: Index) => Index
  readonly services: ReadonlyMap<string, ServedService>
}

type ResponseBody = Pick<Response, "outcomes" | "session" | "not" | "pause">

/** What a call names. Without an `operation` this member does not have the command. */
interface Target {
  readonly service: string
  readonly tag: string
  readonly described: Described | undefined
  readonly operation: Operation | undefined
}

/** A command that may come into the log, or the reason why it may not. */
type Admitted = Uint8Array | string | Outcome

const isCommand = (admitted: Admitted | undefined): admitted is Uint8Array | string =>
  typeof admitted === "string" || Text.isBytes(admitted)

const open: Outcome = { open: true }

/** Answers after `limit` milliseconds at the latest. */
export const answer = (
  options: Options,
  { do: calls, first, isInDoubt, key, session, speaks }: RunCommands,
  limit: number
): Effect.Effect<ResponseBody> =>
  Effect.suspend((): Effect.Effect<ResponseBody> => {
    const { applied, deadlines, door, lastOf, nameOf, services, sessions, wake } = options
    // The replies of this session are on their way.
    if (session !== undefined && lastOf(session) > applied()) return Effect.succeed({ not: "now", pause: 50 })
    if (session !== undefined && session > applied()) {
      const { log, role } = options.state()
      // The leader has every entry, unless a last resort has given up the end of the log.
      const isLost = role._tag === "Leader" && session > log.last
      return Effect.succeed(isLost ? { not: "session" } : { not: "now", pause: 50 })
    }
    const targets = targetsOf(services, calls)
    // The leader may add commands of a service only once all members run it.
    const isEarly = [...new Set(targets)].some(({ described }) => described?.isReady?.() === false)
    if (isEarly) return Effect.succeed({ not: "now", pause: 1000 })
    const admitted = targets.map((target, place) => admit(door, target, calls[place]?.[2]))
    const commands = admitted.map((command) => isCommand(command) ? command : undefined)
    // Without a session the client has sent nothing yet, and a visitor without leave must not open one.
    const withdraws = isInDoubt === true && session !== undefined
    const outcomes = admitted.map((command): Outcome => withdraws || isCommand(command) ? open : command)
    // A request without commands opens the session.
    const opens = speaks !== undefined && calls.length === 0
    let left = opens ? 1 : outcomes.reduce((count, outcome) => outcome === open ? count + 1 : count, 0)
    let giveUp: (() => void) | undefined
    const wait = deadlines.wait(limit, (finish) => {
      const receive = (place: number, outcome: Delivered): void => {
        const command = admitted[place]
        outcomes[place] = outcomeOf(targets[place], outcome, isCommand(command) ? undefined : command)
        left--
        if (left === 0) finish()
      }
      const opened = () => void (calls.length === 0 && finish())
      giveUp = sessions.submit(
        { key: SessionKey.fromText(key), session, first, commands, opened, isInDoubt: withdraws },
        receive
      )
      if (giveUp === undefined || left === 0) finish()
      wake()
    })
    return Effect.map(Effect.ensuring(wait, Effect.sync(() => giveUp?.())), () => {
      if (giveUp === undefined) return { not: "session" }
      const name = session ?? nameOf(key)
      // This member may be cut off from the cluster. Another one can open the session.
      if (opens && name === undefined) return { not: "now" }
      const told = speaks === undefined ? outcomes.map(inEarlierWords) : fitting(outcomes, sizeOf)
      return { outcomes: told, ...(name !== undefined && { session: name }) }
    })
  })

/** Returns the target of each call. Quicker: most calls name the same as the one before, and share its target. */
const targetsOf = (services: Options["services"], calls: ReadonlyArray<Call>): ReadonlyArray<Target> => {
  let target: Target | undefined
  return calls.map(([service, tag]) => {
    if (target?.service === service && target.tag === tag) return target
    const found = services.get(service)
    target = { service, tag, described: found?.described, operation: found?.commands.get(tag) }
    return target
  })
}

/** Returns a command as the log stores it, or why no node could read it there. */
const textOf = ({ described, operation, service, tag }: Target, payload: unknown): string | Outcome => {
  if (described === undefined || operation === undefined) {
    return { absent: `this member has no command ${service}.${tag}` }
  }
  try {
    described.codecs.acceptPayload(operation.name, payload)
    return described.codecs.writeAccepted(operation.name, payload)
  } catch (error) {
    return error instanceof Unsupported ? { absent: error.message } : { died: messageOf(error) }
  }
}

/** Texts up to this length are encoded where they go. Longer ones would seem much larger than they are until then. */
const longestText = 1024

const admit = (door: Options["door"], target: Target, payload: unknown): Admitted => {
  const text = textOf(target, payload)
  // Quicker: such a command needs no memory of its own.
  if (typeof text !== "string" || (text.length <= longestText && door.isOpenFor(mostBytesOf(text)))) return text
  const command = Text.encode(text)
  const refusal = door.refusalOf(command, command.length, true)
  if (refusal === undefined) return command
  return refusal instanceof Busy
    ? { busy: refusal.retryAfter, reason: refusal.reason ?? refusal.message }
    : { died: refusal.message }
}

/** Clients of earlier releases do not know all outcomes. To them, such a command may have happened. */
const inEarlierWords = (outcome: Outcome): Outcome =>
  "busy" in outcome || "absent" in outcome ? { lost: true } : outcome

/** `refusal` says why this member refuses the command. Another one may have accepted it all the same. */
const outcomeOf = (target: Target | undefined, outcome: Delivered, refusal: Outcome | undefined): Outcome => {
  if (outcome === undefined) return { lost: true }
  if (Exit.isFailure(outcome)) {
    const error = Cause.squash(outcome.cause)
    if (error instanceof Busy) {
      const { reason = error.message, retryAfter } = error
      return { ...refusal ?? { busy: retryAfter, reason }, isWithdrawn: true }
    }
    return Cause.hasDies(outcome.cause) ? { died: messageOf(error) } : { lost: true }
  }
  // Another member has accepted a command that this one cannot even name.
  if (target?.operation === undefined) return { lost: true }
  const { operation, tag } = target
  try {
    const { value } = outcome
    return isExpectedError(value)
      ? { refused: operation.error?.encode(value.error) }
      : { ok: operation.success.encode(value) }
  } catch (error) {
    return { died: `the reply of ${tag} does not fit its schema: ${messageOf(error)}` }
  }
}
