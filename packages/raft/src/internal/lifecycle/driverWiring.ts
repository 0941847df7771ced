/** Makes the parts of a node that serve the loop. Each is given only parts that are made before it. */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Log from "../../engine/data/Log.ts"
import type { NodeId } from "../../engine/data/LogPosition.ts"
import { isWitness } from "../../engine/data/membership/Membership.ts"
import { isLeader } from "../../engine/data/State.ts"
import * as Engine from "../../engine/Engine.ts"
import * as SnapshotSending from "../../engine/rules/snapshots/SnapshotSending.ts"
import type { Options as Config } from "../../RaftConfig.ts"
import { NotLeader } from "../../RaftError.ts"
import { Storage } from "../../Storage.ts"
import type { Connection } from "../../Transport.ts"
import { Applier } from "../driver/applier.ts"
import type { ApplyTarget } from "../driver/applyTarget.ts"
import type { EngineClock } from "../driver/engineClock.ts"
import type { Alarms } from "../driver/health/alarms.ts"
import type { OperatorStore } from "../driver/health/operatorStore.ts"
import type { Inbox } from "../driver/inbox.ts"
import type { LogCache } from "../driver/logCache.ts"
import * as LogWriter from "../driver/logWriter.ts"
import type * as Loop from "../driver/loop.ts"
import type { Current } from "../driver/loop.ts"
import * as MessageSender from "../driver/messageSender.ts"
import { share } from "../driver/peers/channels.ts"
import type { PeerHandshake } from "../driver/peers/peerHandshake.ts"
import { AdminRequests } from "../driver/requests/adminRequests.ts"
import { Reads } from "../driver/requests/reads.ts"
import * as ChunkSender from "../driver/snapshots/chunkSender.ts"
import * as SaveAndRestore from "../driver/snapshots/saveAndRestore.ts"
import { SnapshotExport } from "../driver/snapshots/snapshotExport.ts"
import { EventHistory } from "../observability/history/eventHistory.ts"
import { LeaderHistory } from "../observability/history/leaderHistory.ts"
import type { Counters } from "../observability/metrics/counters.ts"
import * as ProcessInfo from "../observability/status/processInfo.ts"
import type { NodeSpans } from "../observability/tracing/nodeSpans.ts"
import * as CommandWiring from "./commandWiring.ts"
import * as SizeLimits from "./sizeLimits.ts"

// Makes what remembers the leaders and the events of a cluster.

const makeHistories = Effect.fnUntraced(function*(
  { current, record }: { readonly current: Current; readonly record: OperatorStore },
  { attributes }: PeerHandshake,
  notes: ReturnType<typeof share>,
  operations: AdminRequests
) {
  const shared = { current, record, clock: yield* Clock.Clock }
  return {
    events: new EventHistory({ ...shared, notes: notes("events"), program: ProcessInfo.programOf(attributes) }),
    history: new LeaderHistory({
      ...shared,
      notes: notes("leaders"),
      whyOf: (request) => operations.whyOf(request)
    })
  }
})

/** What all parts of a node share. */
export interface Ground {
  readonly spans: NodeSpans
  readonly activity: Counters
  /** Whether this node sends commands to the leader. */
  readonly forwards: boolean
  readonly config: Config
  readonly clock: EngineClock
  readonly current: Loop.Current
  readonly inbox: Inbox
  readonly tail: LogCache
  readonly alarms: Alarms
  readonly record: OperatorStore
}

/** After so many election timeouts without news of the cluster, a node has none for its clients, either. */
const cutOffAfter = 3

/** Makes the task that applies entries, and takes and restores snapshots. */
const applierOf = Effect.fnUntraced(
  function*(
    { alarms, clock, config, current, inbox, spans, tail }: Ground,
    machine: ApplyTarget,
    notes: ReturnType<typeof share>,
    onPiece: () => void,
    copying: SnapshotExport
  ) {
    const storage = yield* Storage
    const snapshots = yield* SaveAndRestore.make({
      machine,
      storage,
      snapshotEntries: config.snapshotEntries,
      isWithoutState: (snapshot) => SnapshotSending.isWithoutState(current.state, snapshot),
      onPiece,
      untilFree: () => copying.whileRead(),
      onTaken: inbox.snapshotTaken,
      onFailed: inbox.snapshotFailed,
      spans
    })
    return new Applier({
      machine,
      snapshots,
      storage,
      tail,
      clock,
      alarms,
      others: {
        id: current.state.id,
        membership: () => Log.membership(current.state.log),
        notes: notes("states"),
        leadsTo: () => isLeader(current.state) ? current.state.log.last : undefined
      },
      electionTimeout: config.electionTimeout,
      turnedAt: () => current.state.now,
      lastAtStart: current.state.log.last,
      onApplied: inbox.applied
    })
  }
)

export const assemble = Effect.fnUntraced(
  function*(ground: Ground, introductions: PeerHandshake, connection: Connection) {
    const { activity, clock, current, forwards, inbox, tail } = ground
    const storage = yield* Storage
    const config = yield* SizeLimits.fit(ground.config, connection, storage)
    current.state = { ...current.state, settings: config }
    const isAWitness = (id: NodeId) => isWitness(Log.membershipOf(current.state.log, id), id)

    const network = activity.sending(connection)
    const chunks = yield* ChunkSender.make({ storage, connection: network, unsent: inbox.chunkUnsent })
    const { maxHeldMessages, maxMessageBytes } = config
    const limits = { maxHeldMessages, maxMessageBytes }
    const sender = yield* MessageSender.make({
      ...limits,
      storage,
      tail,
      connection: network,
      chunks,
      isWitness: isAWitness,
      unsent: inbox.unsent
    })

    const notes = share(connection.notes)
    const canForward = forwards && connection.notes !== undefined
    const commandParts = yield* CommandWiring.make({ ...ground, config, introductions, notes, canForward })
    let pieces = 0
    const countPiece = () => void pieces++
    const maxNoteBytes = connection.maxEntryBytes ?? Number.POSITIVE_INFINITY
    const copying = new SnapshotExport({ storage, clock, current, maxBytes: maxNoteBytes, onPiece: countPiece })
    const applier = yield* applierOf({ ...ground, config }, commandParts.machine, notes, countPiece, copying)
    const whyNotFresh = (maxAge: number) => {
      const { id, leader } = current.state
      const isOld = maxAge < Number.POSITIVE_INFINITY
        && Engine.age({ ...current.state, now: clock.now(), applied: applier.applied }) > maxAge
      if (!isAWitness(id) && !isOld) return undefined
      // A leader cannot refer the caller to another node. It asks a majority to confirm that it still leads, and then
      // answers.
      return leader === id ? "confirm" : new NotLeader({ leader })
    }
    const reads = new Reads(config, inbox.wake, applier, whyNotFresh)
    // A new snapshot waits as long as the last one is being sent to a member.
    const progress = () => pieces + SnapshotSending.movedAt(current.state)
    const operations = new AdminRequests(config, inbox.wake, { progress, failure: () => applier.snapshotFailure })

    const writer = LogWriter.make({
      storage,
      clock,
      onTimed: (millis) => activity.writes.add(millis),
      inBackground: () => Engine.countsOnOthers(current.state),
      onPersisted: (write) => {
        sender.release(write)
        applier.release(write)
        inbox.persisted(write)
      }
    })
    const operators = notes("operators")
    const histories = yield* makeHistories(ground, introductions, notes, operations)
    const clients = {
      ...commandParts.clients,
      state: () => current.state,
      limits: config,
      maxNoteBytes,
      isCutOff: () => whyNotFresh(cutOffAfter * config.electionTimeout) instanceof NotLeader
    }
    return { ...commandParts, clients, sender, applier, reads, operations, operators, ...histories, copying, writer }
  }
)
