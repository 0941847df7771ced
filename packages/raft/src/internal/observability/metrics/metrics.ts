/**
 * The metrics of a node, in Effect's registry, where every exporter finds them.
 *
 * They are read when somebody collects them. Between two collections they cost nothing.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { constVoid } from "effect/Function"
import * as Metric from "effect/Metric"
import type { NodeId } from "../../../engine/data/LogPosition.ts"
import { find, lag } from "../../../engine/data/Progress.ts"
import { isLeader } from "../../../engine/data/State.ts"
import { lossesOfMembers } from "../../../engine/rules/replication/LogRepair.ts"
import type { Connection } from "../../../Transport.ts"
import type { Applier } from "../../driver/applier.ts"
import type { CommandSource } from "../../driver/commandSource.ts"
import type { EngineClock } from "../../driver/engineClock.ts"
import * as Alarms from "../../driver/health/alarms.ts"
import type { Inbox } from "../../driver/inbox.ts"
import type { Current } from "../../driver/loop.ts"
import type { PeerHandshake } from "../../driver/peers/peerHandshake.ts"
import type { Reads } from "../../driver/requests/reads.ts"
import type { Status } from "../status/status.ts"
import type { UnreachableMembers } from "../warnings/unreachableMembers.ts"
import type { Counters } from "./counters.ts"
import type { Histogram } from "./histogram.ts"

export interface Options {
  readonly cluster: string
  readonly current: Current
  readonly status: () => Status
  readonly activity: Counters
  readonly alarms: Alarms.Alarms
  readonly watch: UnreachableMembers
  readonly inbox: Inbox
  readonly commands: CommandSource
  readonly reads: Reads
  readonly applier: Applier
  readonly clock: EngineClock
  readonly connection: Connection
  readonly introductions: PeerHandshake
}

/** One series: a metric with its attributes, and how it is read. */
interface Series {
  readonly name: string
  readonly type: Metric.Metric.Type
  readonly description: string
  readonly attributes?: Metric.Metric.AttributeSet
  readonly get: () => Metric.GaugeState<bigint> | Metric.CounterState<number> | Metric.HistogramState
}

const gauge = (name: string, description: string, read: () => number | boolean): Series => ({
  name,
  type: "Gauge",
  description,
  get: () => ({ value: BigInt(read()) })
})

/** A counter, whose name ends with `_total` as Prometheus wants it. */
const total = (
  name: string,
  description: string,
  read: () => number,
  attributes: Metric.Metric.AttributeSet = {}
): Series => ({
  name: `${name}_total`,
  type: "Counter",
  description,
  attributes,
  get: () => ({ count: read(), incremental: true })
})

/**
 * A counter that earlier releases have without the ending. Under that name it is a gauge, because Prometheus accepts no
 * such name for a counter.
 */
const counter = (
  name: string,
  description: string,
  read: () => number,
  attributes: Metric.Metric.AttributeSet = {}
): ReadonlyArray<Series> => [
  total(name, description, read, attributes),
  { ...gauge(name, `${description}. Use ${name}_total`, read), attributes }
]

/** A histogram in seconds, as Prometheus wants it, and one in milliseconds under the name of earlier releases. */
const timer = (name: string, description: string, durations: Histogram): ReadonlyArray<Series> => [
  {
    name: `${name}_seconds`,
    type: "Histogram",
    description,
    attributes: { time_unit: "seconds" },
    get: () => durations.inSeconds
  },
  {
    name,
    type: "Histogram",
    description: `${description}, in milliseconds. Use ${name}_seconds`,
    attributes: { time_unit: "milliseconds" },
    get: () => durations.state
  }
]

const ofStatus = (status: () => Status): ReadonlyArray<Series> => [
  gauge("is_leader", "1 if this node leads, otherwise 0", () => status().role === "leader"),
  gauge("has_leader", "1 if this node knows a leader, otherwise 0", () => status().leader !== undefined),
  gauge("is_stopped", "1 if this node has stopped itself, otherwise 0", () => status().stopped !== undefined),
  gauge("term", "Term of this node", () => status().term),
  gauge("commit_index", "Last entry that this node knows to be committed", () => status().commit),
  gauge("applied_index", "Last entry that the state machine has applied", () => status().applied),
  gauge("last_index", "Last entry of the log", () => status().last),
  gauge("snapshot_index", "Last entry that the newest snapshot covers", () => status().snapshot),
  gauge("log_entries", "Entries that the log holds", () => status().last - status().first + 1),
  gauge("members", "Members of the cluster", () => status().members.length)
]

const ofWork = (
  { activity, alarms, commands, current, inbox, reads, status, watch }: Options
): ReadonlyArray<Series> => [
  gauge(
    "disks_damaged",
    "Disks that have lost entries: that of this node, and those of members that it has found as the leader",
    () => lossesOfMembers(current.state).length + (status().damage === undefined ? 0 : 1)
  ),
  ...Alarms.kinds.map((kind) => ({
    ...gauge(
      "alarms",
      "Alarms that no operator has cleared",
      () => alarms.all.filter((alarm) => alarm.kind === kind).length
    ),
    attributes: { kind }
  })),
  gauge("members_lost", "On the leader: members that do not answer", () => watch.lost.length),
  gauge("pending_commands", "Commands that wait for an answer", () => commands.callers.count),
  total("entries_committed", "Entries that this node has committed as the leader", () => activity.committed),
  ...counter("elections", "Elections in which this node was a candidate", () => activity.elections),
  ...counter("leader_changes", "New leaders that this node has seen", () => activity.leaderChanges),
  ...(["Busy", "NotLeader", "Unknown", "Fatal"] as const).flatMap((reason) =>
    counter(
      "requests_failed",
      "Commands and reads that got an error",
      () => commands.callers.failures.counts[reason] + reads.callers.failures.counts[reason],
      { reason }
    )
  ),
  ...([["in", () => inbox.lost], ["out", () => activity.unsent]] as const).flatMap(([direction, read]) =>
    counter("messages_lost", "Messages that found no room, or no connection", read, { direction })
  )
]

/** In whole seconds. The value rounds down, so that what is over is below 0. Some certificates never expire. */
const seconds = (name: string, description: string, millis: () => number): Series =>
  gauge(`${name}_seconds`, description, () => {
    const whole = Math.floor(millis() / 1000)
    return Number.isSafeInteger(whole) ? whole : Number.MAX_SAFE_INTEGER
  })

/** The program of the node, its disk and its certificate. What a storage or a transport does not tell has no series. */
const ofMachine = ({ activity, applier, clock, connection, introductions, status }: Options): ReadonlyArray<Series> => {
  const { dataBytes, release = "" } = status()
  const { version } = introductions.attributes
  const { certificateRemaining } = connection
  return [
    {
      ...gauge("info", "Always 1. Its labels are the release of effect-raft, and the attribute version", () => 1),
      attributes: { release, ...(version !== undefined && { version }) }
    },
    seconds(
      "snapshot_age",
      "Seconds since the newest snapshot was stored, or without one since the node started",
      () => clock.now() - activity.snapshotAt
    ),
    gauge(
      "is_snapshot_failing",
      "1 if the last attempt to take a snapshot has failed, otherwise 0",
      () => applier.snapshotFailure !== undefined
    ),
    ...(dataBytes === undefined ? [] : [
      gauge("data_bytes", "Bytes that the log and the snapshots take on the disk", () => status().dataBytes ?? 0)
    ]),
    ...(certificateRemaining === undefined ? [] : [
      seconds("certificate_remaining", "Seconds until the certificate of this node expires", certificateRemaining)
    ])
  ]
}

/** Histograms appear with their first value, because an empty one has no minimum and no maximum to tell. */
const ofTimes = ({ commits, writes }: Counters): ReadonlyArray<readonly [Histogram, ReadonlyArray<Series>]> => [
  [commits, timer("commit", "Time from the log of the leader to the commit, for each batch of commands", commits)],
  [writes, timer("write", "Time for a write to the storage, for each batch of writes", writes)]
]

export interface Metrics {
  /**
   * Adds series for new members, and removes those of former members. Must be called when the leader or the members
   * change.
   */
  readonly setMembers: () => void
}

/** Registers the metrics of a node until the scope closes. */
export const make = Effect.fnUntraced(function*(options: Options) {
  const context = yield* Effect.context<never>()
  const registry = Context.get(context, Metric.MetricRegistry)
  const { cluster, current, status } = options
  const common = { cluster, node: current.state.id, ...Context.get(context, Metric.CurrentMetricAttributes) }

  /** Returns a function that removes the series, unless another node of the same name has replaced it since. */
  const register = ({ attributes, description, get, name, type }: Series): () => void => {
    const id = `effect_raft_${name}`
    const all = { ...common, ...attributes }
    const key = JSON.stringify([id, all])
    const metadata = { id, type, description, attributes: all, hooks: { get, update: constVoid, modify: constVoid } }
    registry.set(key, metadata)
    return () => {
      if (registry.get(key) === metadata) registry.delete(key)
    }
  }

  const removals = [...ofStatus(status), ...ofWork(options), ...ofMachine(options)].map(register)
  const times = ofTimes(options.activity)
  for (const [durations, series] of times) durations.onFirst(() => void removals.push(...series.map(register)))
  const lags = new Map<NodeId, () => void>()
  const lagOf = (member: NodeId): Series => ({
    ...gauge("member_lag", "On the leader: entries that a member lacks", () => {
      const { log, role } = current.state
      const progress = role._tag === "Leader" ? find(role.progress, member) : undefined
      return progress === undefined ? 0 : lag(progress, log.last)
    }),
    attributes: { member }
  })
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      for (const [durations] of times) durations.onFirst(constVoid)
      for (const remove of [...removals, ...lags.values()]) remove()
    })
  )

  const metrics: Metrics = {
    setMembers: () => {
      const { state } = current
      const members = isLeader(state) ? state.role.progress.filter((each) => each.servedUntil === undefined) : []
      for (const [id, remove] of lags) {
        if (members.some((member) => member.id === id)) continue
        remove()
        lags.delete(id)
      }
      for (const { id } of members) if (!lags.has(id)) lags.set(id, register(lagOf(id)))
    }
  }
  return metrics
})
