/**
 * A node at work: the engine between its storage, its transport and its state machine.
 *
 * Everything runs in one scope. When one part fails, all parts stop. From then on the node answers every request with
 * the reason. No acknowledged command is lost: a majority had it on disk before the caller got the answer.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Scope from "effect/Scope"
import type { Index, LogPosition, NodeId } from "../../engine/data/LogPosition.ts"
import type { Membership } from "../../engine/data/membership/Membership.ts"
import * as Engine from "../../engine/Engine.ts"
import * as Explain from "../../engine/Explain.ts"
import * as EngineJournal from "../../engine/Journal.ts"
import * as LastResort from "../../engine/rules/membership/LastResort.ts"
import { Journal } from "../../Journal.ts"
import * as MembershipCodec from "../../MembershipCodec.ts"
import { defaults, type Options as Config, RaftConfig } from "../../RaftConfig.ts"
import { type Fatal, MembershipError } from "../../RaftError.ts"
import { crc32 } from "../../shared/Checksum.ts"
import { StateMachine } from "../../StateMachine.ts"
import { Storage } from "../../Storage.ts"
import { type Connection, type Envelope, type Past, Transport } from "../../Transport.ts"
import { EngineClock } from "../driver/engineClock.ts"
import { Alarms } from "../driver/health/alarms.ts"
import * as DiskAlarms from "../driver/health/diskAlarms.ts"
import { OperatorStore } from "../driver/health/operatorStore.ts"
import { Inbox } from "../driver/inbox.ts"
import { LogCache } from "../driver/logCache.ts"
import * as Loop from "../driver/loop.ts"
import { ignoredFounders, PeerHandshake, peersOf } from "../driver/peers/peerHandshake.ts"
import type { Resume } from "../driver/requests/pendingRequests.ts"
import { type ReadOptions } from "../driver/requests/reads.ts"
import type { Wanted } from "../driver/snapshots/snapshotExport.ts"
import * as Timer from "../driver/timer.ts"
import { Counters } from "../observability/metrics/counters.ts"
import * as Diagnostics from "../observability/status/diagnostics.ts"
import * as StatusPublisher from "../observability/status/statusPublisher.ts"
import * as CallSpans from "../observability/tracing/callSpans.ts"
import * as NodeSpans from "../observability/tracing/nodeSpans.ts"
import * as ProcessPauses from "../observability/warnings/processPauses.ts"
import { withGuardedLoggers } from "../primitives/safeLoggers.ts"
import * as UniqueIds from "../primitives/uniqueIds.ts"
import * as AdminActions from "./adminActions.ts"
import { assemble, type Ground } from "./driverWiring.ts"
import { farewell } from "./gracefulShutdown.ts"
import { faultOfFounders } from "./memberValidation.ts"
import * as OpenStorage from "./openStorage.ts"
import * as Supervisor from "./supervisor.ts"

export type { Consistency, ReadOptions } from "../driver/requests/reads.ts"

export interface Options {
  readonly id: NodeId
  readonly cluster: string
  readonly bootstrap: Membership | undefined
  readonly attributes: Readonly<Record<string, string>>
  readonly forwards: boolean
}

/** Opens the storage, and starts the engine with what it held. */
const recover = Effect.fnUntraced(function*({ bootstrap, cluster, id }: Options, settings: Config, clock: EngineClock) {
  const storage = yield* Storage
  const disk = yield* UniqueIds.drawNumber(`the disk of ${id}`)
  const recovered = yield* OpenStorage.open(storage, { cluster, node: id, incarnation: disk })
  // The engine draws the numbers of its questions from it. A late answer must not fit to one after a restart.
  const seed = (yield* UniqueIds.drawNumber(id)) % 0x7fff_ffff
  const { incarnation } = recovered
  // The engine takes 0 for "no founders", so a checksum of 0 becomes 1.
  const founding = bootstrap && { bootstrap, founders: crc32(MembershipCodec.encode(bootstrap)) || 1 }
  const origin = yield* UniqueIds.drawNumber(`a cluster that ${id} founds`, 2)
  const now = clock.now()
  const started = Engine.start({ id, incarnation, settings, seed, now, recovered, drawn: origin, ...founding })
  const warning = ignoredFounders(started[0], bootstrap)
  if (warning !== undefined) yield* Effect.logWarning(warning)
  const record = new OperatorStore({ storage, kept: recovered.alarms })
  const alarms = new Alarms({ record, clock: yield* Clock.Clock, id })
  yield* Effect.forEach(alarms.all, ({ message }) => Effect.logWarning(`not cleared yet: ${message}`), {
    discard: true
  })
  const damage = DiskAlarms.sentenceOf(id, recovered)
  if (damage !== undefined) {
    yield* Effect.logWarning(damage)
    alarms.raise("disk", id, damage)
    // Now, because the repair may remove every other trace.
    yield* record.keep
  }
  const watchDisk = DiskAlarms.run({ id, storage, alarms })
  return { started, alarms, record, watchDisk, snapshotAt: now - Math.max(0, recovered.snapshotAge ?? 0) }
})

/** Joins the network. Messages wait in the inbox; those that find no room are lost. */
const join = Effect.fnUntraced(function*({ cluster, id }: Options, ground: Ground, introductions: PeerHandshake) {
  const { current, inbox, tail } = ground
  const transport = yield* Transport
  const receive = (envelope: Envelope, from: number, past?: Past) => {
    // While the disk does not keep up, entries are dropped instead of piled up. The leader sends them again.
    if (envelope.entries === undefined || !tail.isFull) inbox.message(envelope, from, past)
    else inbox.lost++
  }
  const { incarnation = 0 } = current.state
  const { attributes, judge, past } = introductions
  return yield* transport.join({ cluster, node: id, incarnation, attributes, past, judge }, receive)
})

/** How often a node asks a transport that does not introduce peers whom it has met, in milliseconds. */
const peersInterval = 1000

/** Learns what the other members can apply, also from a transport that does not call `judge`. */
const meet = ({ introduce, peers }: Connection, introductions: PeerHandshake) =>
  introduce === undefined
    ? Effect.map(peers, (met) => met.forEach((peer) => introductions.learn(peer))).pipe(
      Effect.andThen(Effect.sleep(peersInterval)),
      Effect.forever,
      Effect.forkScoped({ startImmediately: true })
    )
    : Effect.void

/**
 * Returns the engine's step function. If the program provides a `Journal`, the function also records each step there.
 */
const stepOf = Effect.map(
  Journal,
  (journal) => journal === undefined ? Engine.stepAll : EngineJournal.recording(journal)
)

/** Adds to the explanation of the engine what other parts of the node know. */
const explanationOf =
  ({ alarms, clock, current }: Ground, { applier }: Pick<Loop.Options, "applier">, introductions: PeerHandshake) =>
  (index: Index | undefined): Effect.Effect<Explain.Explanation> =>
    Effect.sync(() => {
      const now = Math.max(clock.now(), current.state.now)
      const explanation = Explain.explain({ ...current.state, now }, index)
      // While this node remembers a loss of another one, the engine explains it, with the time.
      const { losses, strangers } = current.state
      const explained = new Set([...losses, ...strangers].map(({ id }) => id))
      const raised = alarms.all.flatMap(({ about, kind, message }) =>
        kind === "disk" && explained.has(about) ? [] : [message]
      )
      const reasons = [...explanation.reasons, ...raised, ...introductions.warnings, ...applier.warnings]
      return { ...explanation, reasons: [...new Set(reasons)] }
    })

export const make = Effect.fnUntraced(function*(options: Options) {
  const config = yield* RaftConfig
  const clock = new EngineClock(yield* Clock.Clock)
  const { snapshotAt, started: [state, first], watchDisk, ...kept } = yield* recover(options, config, clock)
  const current: Loop.Current = { state }
  const inbox = new Inbox(config.maxInbox, config.maxTailBytes)
  const tail = new LogCache(config.maxTailBytes)
  const activity = new Counters(snapshotAt)
  const spans = yield* NodeSpans.make(CallSpans.attributesOf(options))
  const ground: Ground = { ...kept, spans, activity, config, clock, current, inbox, tail, forwards: options.forwards }

  // The network has a scope of its own: a node that stops itself leaves the network at once, while the outer scope is
  // still open.
  const presence = yield* Scope.fork(yield* Effect.scope)
  const { maxDiskStall, maxLogFormat = defaults.maxLogFormat, shutdownTimeout = defaults.shutdownTimeout } = config
  const { abilities = [] } = yield* StateMachine
  const introductions = new PeerHandshake(current, inbox.wake, options.attributes, maxLogFormat, abilities)
  const connection = yield* Scope.provide(join(options, ground, introductions), presence)
  yield* Scope.provide(meet(connection, introductions), presence)
  const invalid = (detail: string) => Effect.fail(new MembershipError({ reason: "Invalid", detail }))
  const fault = faultOfFounders(state, options.bootstrap, connection)
  if (fault !== undefined) return yield* invalid(fault)
  const parts = yield* Scope.provide(assemble(ground, introductions, connection), presence)
  const { applier, commands, feed, operations, proposals, reads, writer } = parts
  const { bootstrap: { members: elsewhere } = { members: [] }, cluster } = options
  const publisher = yield* StatusPublisher.make({ ...ground, ...parts, cluster, connection, introductions, elsewhere })
  const timer = yield* Timer.make(clock, inbox.wake, ProcessPauses.judge({ current, hasSaidWhy: applier.hasHeldUp }))
  const onState = () => introductions.tellPast(connection)
  const step = yield* stepOf
  const loop = Loop.run({ ...ground, ...parts, step, first, timer, maxDiskStall, onState, onTurn: publisher.onTurn })

  const onStop = Effect.fnUntraced(function*(reason: Fatal) {
    for (const { callers } of [commands, reads, operations]) callers.stop(reason)
    feed?.stop(reason)
    yield* publisher.stop(reason)
    yield* parts.events.end(reason)
    yield* Scope.close(presence, Exit.void)
  })
  const tasks = [loop, writer.run, applier.run, kept.record.run, watchDisk]
  const stopped = yield* Supervisor.supervise(options.id, tasks, onStop)
  // They run before the fibers above are interrupted, the last one first.
  yield* Effect.addFinalizer(() => farewell({ clock, commands, current, reads, operations, shutdownTimeout }))
  yield* Effect.addFinalizer(() => parts.events.end())

  return {
    propose: (command: Uint8Array | string) => proposals.propose(command),
    proposeKnown: Object.assign(
      (command: string, applied?: CallSpans.Applied) => proposals.propose(command, true, applied),
      {
        submit: (command: string, answer: Resume, applied?: CallSpans.Applied) =>
          proposals.submit(command, true, answer, applied)
      }
    ),
    read: (query: unknown, options: ReadOptions) => reads.read(query, options),
    ...AdminActions.make(ground, parts, connection),
    readSnapshot: (wanted: Wanted) => parts.copying.read(wanted),
    summary: Effect.sync(() => LastResort.summarize(current.state)),
    explain: explanationOf(ground, parts, introductions),
    outcomeOf: (position: LogPosition) => Effect.sync(() => Engine.outcomeOf(current.state, position)),
    status: publisher.status,
    leaders: Effect.sync(() => parts.history.all),
    particulars: Diagnostics.read(options.id, { ...options, bootstrap: options.bootstrap?.members, ...config }),
    changes: publisher.changes,
    peers: peersOf(connection),
    clients: { ...parts.clients, reads },
    operators: parts.operators,
    stopped
  }
}, withGuardedLoggers)
