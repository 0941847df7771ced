/**
 * Lets the survivors of a cluster continue when a majority is lost for good, while their nodes are stopped.
 *
 * `summarize` reads the storage of each survivor, `LastResort.plan` compares them, and `carryOut` changes the storage
 * of the survivor that the plan names. Nodes that are running do the same with `Raft.summary` and
 * `Raft.forceMembership`.
 *
 * @since 0.1.0
 */
import type { LastResort } from "effect-raft/engine"
import * as MemoryNetwork from "effect-raft/MemoryNetwork"
import * as Raft from "effect-raft/Raft"
import * as RaftConfig from "effect-raft/RaftConfig"
import type { Fatal, MembershipError, NotLeader, Unknown } from "effect-raft/RaftError"
import { SnapshotUnavailable, StateMachine } from "effect-raft/StateMachine"
import type { StorageError } from "effect-raft/Storage"
import type { TransportError } from "effect-raft/Transport"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { resolve } from "node:path"
import * as FileStorage from "./FileStorage.ts"
import { inspect, NotAStorage } from "./Inspection.ts"
import * as Inspect from "./internal/inspection/inspect.ts"
import * as SqliteStorage from "./SqliteStorage.ts"

/**
 * Returns what a stopped survivor knows. `commit` is the end of its snapshot, because a storage does not know what was
 * committed after that. Fails if the storage is damaged. If a node can start on it, `Raft.summary` tells what it has.
 *
 * @category constructors
 * @since 0.1.0
 */
export const summarize = Effect.fnUntraced(function*(
  directory: string
): Effect.fn.Return<LastResort.Summary, NotAStorage | StorageError> {
  const { damage, entries, hardState, isRestorationInterrupted, membership, owner, snapshot } = yield* inspect(
    directory
  )
  const path = resolve(directory)
  if (owner === undefined || damage.length > 0 || isRestorationInterrupted === true) {
    return yield* new NotAStorage({
      path,
      detail: "it is damaged, so it cannot be a survivor while its node is stopped"
    })
  }
  return {
    id: owner.node,
    term: hardState.term,
    last: { index: entries?.last ?? snapshot?.index ?? 0, term: entries?.lastTerm ?? snapshot?.term ?? 0 },
    commit: snapshot?.index ?? 0,
    membership
  }
})

/** Nobody asks the node for its state, and its snapshots stay as they are. */
const withoutState = StateMachine.of({
  apply: (commands) => Effect.succeed(commands.map(() => undefined)),
  read: () => Effect.die(new Error("only the application can answer")),
  snapshot: Effect.die(new SnapshotUnavailable({ reason: "only the application has the state" })),
  restore: () => Effect.void
})

/** Time passes without a leader before a node can be forced, so the times are short. */
const limits = {
  electionTimeout: 100,
  heartbeatInterval: 20,
  requestTimeout: 30_000,
  // The program of the node may be older than this one.
  maxLogFormat: 0
}

/**
 * Carries out the plan on the storage of the node that it names, by running this node for a moment without a network
 * and without the application. Afterwards the node leads alone when it is started.
 *
 * Fails with `Locked` while the node is running, and with `MembershipError` if the plan does not fit the storage.
 *
 * @category combinators
 * @since 0.1.0
 */
export const carryOut = (
  plan: LastResort.Plan,
  directory: string
): Effect.Effect<void, NotAStorage | StorageError | TransportError | MembershipError | NotLeader | Unknown | Fatal> =>
  Effect.scoped(Effect.gen(function*() {
    const path = resolve(directory)
    const { membership, owner } = yield* inspect(path)
    if (owner === undefined) return yield* new NotAStorage({ path, detail: "it is unknown which node it belongs to" })
    const database = yield* Inspect.databaseAt(path)
    const storage = database === undefined
      ? FileStorage.layer({ directory: path })
      : SqliteStorage.layer({ file: database })
    const network = Layer.provide(MemoryNetwork.layerTransport, MemoryNetwork.layer())
    const node = Raft.layer({ id: owner.node, cluster: owner.cluster }).pipe(
      Layer.provide([storage, network, Layer.succeed(StateMachine, withoutState)]),
      Layer.provide(Layer.orDie(RaftConfig.layer(limits)))
    )
    const { forceMembership } = Context.get(yield* Layer.build(Layer.fresh(node)), Raft.Raft)
    // The cluster may have agreed on a longer time.
    yield* Effect.sleep(2 * Math.max(limits.electionTimeout, membership.electionTimeout ?? 0))
    yield* forceMembership(plan)
  }))
