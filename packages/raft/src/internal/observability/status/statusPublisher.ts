/**
 * Tells the outside what has changed in a node: the transport, the log, and the subscribers of `changes`.
 */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import * as SubscriptionRef from "effect/SubscriptionRef"
import * as Log from "../../../engine/data/Log.ts"
import { type Member, reachable } from "../../../engine/data/membership/Membership.ts"
import type { State } from "../../../engine/data/State.ts"
import * as Describe from "../../../engine/Describe.ts"
import type { Fatal } from "../../../RaftError.ts"
import { Storage } from "../../../Storage.ts"
import type { EventHistory } from "../history/eventHistory.ts"
import type { LeaderHistory } from "../history/leaderHistory.ts"
import * as Metrics from "../metrics/metrics.ts"
import type { NodeSpans } from "../tracing/nodeSpans.ts"
import * as LocalHealth from "../warnings/localHealth.ts"
import { UnreachableMembers } from "../warnings/unreachableMembers.ts"
import * as ProcessInfo from "./processInfo.ts"
import * as Status from "./status.ts"

export interface StatusPublisher {
  readonly status: Effect.Effect<Status.Status>
  /** The status now, and again after each change that `Status.differs` names. */
  readonly changes: Stream.Stream<Status.Status>
  /** Publishes what a turn of the loop has changed. Returns undefined if there is nothing to tell. */
  readonly onTurn: (before: State, after: State) => Effect.Effect<void> | undefined
  /** Publishes that the node has stopped. */
  readonly stop: (reason: Fatal) => Effect.Effect<void>
}

export interface Options extends Omit<Metrics.Options, "status" | "watch"> {
  readonly spans: NodeSpans
  readonly events: EventHistory
  readonly history: LeaderHistory
  readonly queryTime: { readonly onTurn: (after: State) => void }
  /** The members in this node's `bootstrap` option. Their addresses may be newer than those in the log. */
  readonly elsewhere: ReadonlyArray<Member>
}

/**
 * The members that this node connects to. A removed node may not have the newest members in its log, so it also
 * connects to those that another node has told it (`State.successors`).
 */
const contactsOf = ({ log, successors }: State): ReadonlyArray<Member> => {
  const members = reachable(Log.membership(log))
  const others = successors?.members.filter(({ id }) => !members.some((member) => member.id === id)) ?? []
  return [...members, ...others]
}

/** Carries out both effects. Undefined if there are none. */
const both = (first: Effect.Effect<void> | undefined, second: Effect.Effect<void> | undefined) =>
  first === undefined || second === undefined ? first ?? second : Effect.andThen(first, second)

/** Undefined if there is nothing to log. */
const logAll = <A>(all: ReadonlyArray<A> | undefined, log: (each: A) => Effect.Effect<void>) =>
  all && Effect.forEach(all, (each) => log(each), { discard: true })

const logTrouble = ({ isOver, sentence }: LocalHealth.News) =>
  isOver ? Effect.logInfo(sentence) : Effect.logWarning(sentence)

export const make = Effect.fnUntraced(function*(options: Options) {
  const {
    activity,
    alarms,
    applier,
    clock,
    connection,
    current,
    elsewhere,
    events,
    history,
    introductions,
    queryTime,
    spans
  } = options
  const report = ProcessInfo.make(yield* Storage, () => clock.now())
  let stopped: Fatal | undefined
  const statusNow = (): Status.Status => ({
    ...Status.of(current.state, applier.applied, stopped, alarms.all),
    events: events.newest,
    ...report()
  })
  const published = yield* SubscriptionRef.make(statusNow())
  const setMembers = (state: State) => connection.setMembers(contactsOf(state), elsewhere)
  yield* setMembers(current.state)
  const watch = new UnreachableMembers()
  const selfWatch = new LocalHealth.LocalHealth()
  const metrics = yield* Metrics.make({ ...options, status: statusNow, watch })

  const publish = Effect.fnUntraced(function*(before: State, after: State) {
    spans.onChange(before, after)
    yield* Effect.logDebug(Describe.state(after))
    if (Status.hasWon(before, after)) {
      const reason = history.all.at(-1)?.reason
      yield* Effect.logInfo(`${after.id} leads in term ${after.term}: ${reason}`)
    }
    for (const { fact, id, message } of Status.alarms(before, after)) {
      alarms.raise("disk", id, fact)
      yield* Effect.logWarning(message)
    }
    yield* setMembers(after)
    metrics.setMembers()
    yield* SubscriptionRef.set(published, statusNow())
  })

  const publisher: StatusPublisher = {
    status: Effect.sync(statusNow),
    // A new subscriber first gets the status of this moment, not that of the last change.
    changes: Stream.map(SubscriptionRef.changes(published), (told, place) => place === 0 ? statusNow() : told),
    onTurn: (before, after) => {
      activity.onTurn(before, after)
      history.onTurn(before, after)
      queryTime.onTurn(after)
      const ofMembers = logAll(watch.news(after), Effect.logInfo)
      events.onTurn(after, watch.lost)
      const ofSelf = logAll(selfWatch.news(before, after), logTrouble)
      const told = both(introductions.warn(), both(ofMembers, ofSelf))
      const differs = Status.differs(before, after)
      if (!differs && before.successors === after.successors) return told
      return both(told, differs ? publish(before, after) : setMembers(after))
    },
    stop: (reason) =>
      Effect.suspend(() => {
        stopped = reason
        return SubscriptionRef.set(published, statusNow())
      })
  }
  return publisher
})
