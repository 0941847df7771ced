/** Publishes changes in a node's status to the transport, the logger and the subscribers of `changes`. */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import * as SubscriptionRef from "effect/SubscriptionRef"
import type { State } from "../../engine/data/State.ts"
import * as Describe from "../../engine/Describe.ts"
import type { Fatal } from "../../RaftError.ts"
import type { MembershipManager } from "../../shared/MembershipManager.ts"
import type { Removal } from "../../shared/Removal.ts"
import type { StateMachine } from "../../StateMachine.ts"
import { Storage } from "../../Storage.ts"
import type { Contacts } from "../driver/peers/contacts.ts"
import type { EventHistory } from "./history/eventHistory.ts"
import type { LeaderHistory } from "./history/leaderHistory.ts"
import * as Metrics from "./metrics/metrics.ts"
import * as ProcessInfo from "./status/processInfo.ts"
import * as RecoveryStart from "./status/recoveryStart.ts"
import * as Status from "./status/status.ts"
import type { NodeSpans } from "./tracing/nodeSpans.ts"
import * as LocalHealth from "./warnings/localHealth.ts"
import { type Feed, OwnRemoval } from "./warnings/ownRemoval.ts"
import { UnreachableMembers } from "./warnings/unreachableMembers.ts"

export interface StatusPublisher {
  readonly status: Effect.Effect<Status.Status>
  /** Emits the current status, and again after each change that `Status.differs` detects. */
  readonly changes: Stream.Stream<Status.Status>
  readonly removal: Removal
  /** Publishes the changes of a loop iteration. Returns undefined if there are none. */
  readonly onIteration: (before: State, after: State) => Effect.Effect<void> | undefined
  readonly stop: (reason: Fatal) => Effect.Effect<void>
}

export interface Options extends Omit<Metrics.Options, "status" | "watch"> {
  readonly spans: NodeSpans
  readonly events: EventHistory
  readonly history: LeaderHistory
  readonly queryTime: { readonly onIteration: (after: State) => void }
  readonly hosted: {
    readonly machine: StateMachine["Service"]
    readonly typed?: Pick<Status.Status, "outboxes"> | undefined
  }
  readonly feed: Feed | undefined
  readonly contacts: Contacts
  readonly manager: MembershipManager | undefined
}

const both = (first: Effect.Effect<void> | undefined, second: Effect.Effect<void> | undefined) =>
  first === undefined || second === undefined ? first ?? second : Effect.andThen(first, second)

const logAll = <A>(all: ReadonlyArray<A> | undefined, log: (each: A) => Effect.Effect<void>) =>
  all && Effect.forEach(all, (each) => log(each), { discard: true })

const logHealthChange = ({ isResolved, message }: LocalHealth.HealthChange) =>
  isResolved ? Effect.logInfo(message) : Effect.logWarning(message)

/** Returns a getter for the storage-related status fields. */
const storageReport = Effect.fnUntraced(function*({ clock, current, hosted }: Options) {
  const storage = yield* Storage
  const { files } = hosted.machine
  const processInfo = ProcessInfo.make(storage, () => clock.now(), files?.size.bind(files))
  return () => ({ ...processInfo(), ...RecoveryStart.of(storage, current.state) })
})

export const make = Effect.fnUntraced(function*(options: Options) {
  const { activity, alarms, applier, current, events, history, handshake, queryTime, spans } = options
  const report = yield* storageReport(options)
  const { outboxes = [] } = options.hosted.typed ?? {}
  let stopped: Fatal | undefined
  const statusNow = (): Status.Status => ({
    ...Status.of(current.state, applier.applied, stopped, alarms.all),
    events: events.newest,
    ...(applier.parts && { parts: applier.parts.status(applier.applied) }),
    ...(outboxes.length > 0 && { outboxes }),
    ...report()
  })
  const published = yield* SubscriptionRef.make(statusNow())
  const { contacts: { setMembers }, manager } = options
  yield* setMembers(current.state)
  const watch = new UnreachableMembers()
  const localHealth = new LocalHealth.LocalHealth(manager)
  const removal = new OwnRemoval(manager, options.feed)
  const metrics = yield* Metrics.make({ ...options, status: statusNow, watch })

  const publish = Effect.fnUntraced(function*(before: State, after: State) {
    spans.onChange(before, after)
    yield* Effect.logDebug(Describe.state(after))
    if (Status.hasWon(before, after)) {
      const reason = history.all.at(-1)?.reason
      yield* Effect.logInfo(`${after.id} is the leader in term ${after.term}: ${reason}`)
    }
    for (const { alarmMessage, id, logMessage } of Status.newDiskAlarms(before, after)) {
      alarms.raise("disk", id, alarmMessage)
      yield* Effect.logWarning(logMessage)
    }
    yield* setMembers(after)
    metrics.setMembers()
    yield* SubscriptionRef.set(published, statusNow())
  })

  const publisher: StatusPublisher = {
    status: Effect.sync(statusNow),
    // A new subscriber first receives the current status, not the last published one.
    changes: Stream.map(SubscriptionRef.changes(published), (status, i) => i === 0 ? statusNow() : status),
    removal,
    onIteration: (before, after) => {
      activity.onIteration(before, after)
      history.onIteration(before, after)
      queryTime.onIteration(after)
      const memberLogs = logAll(watch.changes(after), Effect.logInfo)
      events.onIteration(after, watch.lost)
      const localLogs = logAll(localHealth.changes(before, after), logHealthChange)
      const logs = both(both(handshake.warn(), removal.onIteration(after)), both(memberLogs, localLogs))
      const differs = Status.differs(before, after)
      if (!differs && before.successors === after.successors) return logs
      return both(logs, differs ? publish(before, after) : setMembers(after))
    },
    stop: (reason) =>
      Effect.suspend(() => {
        stopped = reason
        return SubscriptionRef.set(published, statusNow())
      })
  }
  return publisher
})
