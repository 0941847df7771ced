/** Reads a backup from a running cluster, over the network. */
import * as Backup from "@effect-raft/storage/Backup"
import type { LogPosition } from "effect-raft/engine"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import type { Cluster } from "../connection/connect.ts"
import * as NodeError from "../connection/nodeError.ts"
import * as PollNodes from "../connection/pollNodes.ts"
import * as UnreachableHints from "../connection/unreachableHints.ts"
import { Failure } from "../terminal/failure.ts"
import * as Snapshot from "./snapshot.ts"

/** How long a node may take until it has what the leader has committed, in milliseconds. */
const patience = 10_000

/**
 * The nodes to ask, in this order: the followers, so that the leader has no work with it, and then the leader. Some may
 * run an earlier release, which cannot do this.
 */
const candidates = Effect.fnUntraced(function*(cluster: Cluster) {
  const { answers, leader, members } = yield* PollNodes.make(cluster)
  const hasState = (id: string) => members.some((member) => member.id === id && member.isWitness !== true)
  const followers = [...answers.values()]
    .filter(({ id, stopped }) => id !== leader?.id && stopped === undefined && hasState(id))
    .sort((one, other) => other.applied - one.applied)
  return [...followers, leader].flatMap((status) => status === undefined ? [] : [status.id])
})

const nothing = (code: 1 | 2, reason: string) => new Failure({ code, sentence: `Nothing was backed up: ${reason}` })

/** Lets the node take a snapshot that has everything up to `atLeast`, and begins to read it. */
const readFrom = Effect.fnUntraced(function*(cluster: Cluster, id: string, atLeast: LogPosition.Index) {
  yield* Snapshot.untilApplied(cluster, id, atLeast, { patience, orElse: (reason) => nothing(1, reason) })
  const node = cluster.operator.node(id)
  yield* Effect.catchTag(
    node.snapshot,
    "Unknown",
    ({ reason = "its log may say why" }) => Effect.fail(nothing(1, `${id} has not finished its snapshot: ${reason}`))
  )
  return yield* node.readSnapshot
}, Effect.mapError((error) => NodeError.toFailure(error)))

const uncertain = "no majority answers, so nobody knows what was acknowledged. `effect-raft status` tells more"

/** How long the cluster may take to hear of a backup. */
const hearing = "5 seconds"

/**
 * Tells the cluster that there is a backup, so that its status can name the newest one. The backup is good without it.
 */
export const tell = (
  { operator }: Cluster,
  { index, node, size }: Pick<Backup.Description, "index" | "node" | "size">
): Effect.Effect<void> =>
  (operator.node(node).backedUp?.({ index, size }) ?? Effect.void).pipe(Effect.timeoutOption(hearing), Effect.ignore)

/** A backup with everything that was acknowledged before, from the named node or from any. */
export const read = Effect.fnUntraced(function*(cluster: Cluster, named: string | undefined) {
  const atLeast = yield* Effect.mapError(Snapshot.acknowledged(cluster), (error) => NodeError.toFailure(error))
  const ids = named === undefined ? yield* candidates(cluster) : [named]
  if (atLeast === undefined || ids.length === 0) return yield* nothing(2, uncertain)
  const attempts = ids.map((id) => readFrom(cluster, id, atLeast))
  const { bytes, ...snapshot } = yield* Effect.firstSuccessOf(attempts)
  return yield* Backup.receive({ ...snapshot, bytes: Stream.mapError(bytes, UnreachableHints.of) })
})
