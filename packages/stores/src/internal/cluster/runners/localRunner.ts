/** State of the local runner, shared by the message and runner stores. */
import { Raft } from "effect-raft/Raft"
import * as PackageCopies from "effect-raft/shared/PackageCopies"
import * as Clock from "effect/Clock"
import type { Sharding } from "effect/cluster/Sharding"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Random from "effect/Random"
import { readClocks } from "../../elapsedTime.ts"
import * as MailboxRequests from "../mailboxRequests.ts"
import { type MemberStart, nameOf } from "../service/processNames.ts"
import { ShardLeases } from "./shardLeases.ts"

export class LocalRunner extends Context.Service<LocalRunner, {
  /** The runner that this process registered most recently, if any. */
  runner: { readonly address: string; readonly text: string } | undefined
  /** The runner's `Sharding` service, once captured from a local caller or entity. */
  sharding: Sharding["Service"] | undefined
  /** A process ID that is unique across processes and restarts. */
  readonly processId: string
  /** The cluster member that this process runs, if any. */
  readonly memberStart: MemberStart | undefined
  /** Returns the unique name of this process when it runs at `address`. */
  readonly nameOf: (address: string) => string
  readonly locks: ShardLeases
  /** How long an unresponsive runner keeps its locks, in milliseconds. */
  readonly lockExpiration: number
  /** How long after a request from this process a retry may still reach the cluster, in milliseconds. */
  readonly retryWindow: number
  /** Whether this process runs a node. */
  readonly hasNode: boolean
  readonly requests: MailboxRequests.MailboxRequests
}>()("effect-raft/stores/Self") {
  /** `lockExpiration` is in milliseconds. */
  static readonly layer = (lockExpiration: number, hasNode: boolean) =>
    Layer.effect(
      LocalRunner,
      Effect.gen(function*() {
        const processId = yield* generateProcessId
        const memberStart = hasNode ? yield* findMemberStart(processId) : undefined
        return {
          runner: undefined,
          sharding: undefined,
          processId,
          memberStart,
          nameOf: (address) => nameOf(address, processId, memberStart),
          locks: new ShardLeases(),
          lockExpiration,
          // Requests are retried for `lockExpiration`. Doubling it allows for a last retry that is still in flight.
          retryWindow: 2 * lockExpiration,
          hasNode,
          requests: MailboxRequests.make(lockExpiration)
        }
      })
    )
}

/**
 * Generates a process ID. Applications may seed `Random`, so two processes can generate the same numbers. The ID
 * therefore also includes both clocks and a fiber ID.
 */
const generateProcessId = Effect.gen(function*() {
  const clock = yield* Clock.Clock
  const { id } = yield* Effect.forkChild(Effect.void)
  const random = yield* Random.nextIntBetween(0, 2 ** 32)
  const parts = [clock.currentTimeMillisUnsafe(), clock.monotonicTimeNanosUnsafe(), id, random]
  return parts.map((part) => part.toString(36)).join("-")
})

const findMemberStart = Effect.fnUntraced(function*(processId: string): Effect.fn.Return<MemberStart | undefined> {
  const raft = Option.getOrUndefined(yield* Effect.serviceOption(Raft))
  if (raft === undefined) return undefined
  // The process ID of the first stores layer built on the node. It changes when the node restarts.
  const start = PackageCopies.stateOf(raft, "memberStart", () => processId)
  return { member: (yield* raft.status).id, start }
})

/**
 * Whether a runner certainly holds these locks. Returns false once a third of the expiration time has passed since
 * their last renewal, so that the caller contacts the cluster and renews the locks.
 */
export const holdsLocks = (
  { lockExpiration, locks }: LocalRunner["Service"],
  runner: string,
  shards: ReadonlyArray<string>
) => Effect.map(readClocks, (now) => shards.every((shard) => locks.has(runner, shard, now, lockExpiration / 3)))

/**
 * Whether the local node can serve reads for these shards. That requires this runner to hold their locks, so that no
 * other runner can store a reply for these shards.
 */
export const canReadLocally = (self: LocalRunner["Service"], shards: ReadonlyArray<string>) =>
  self.hasNode && self.runner !== undefined
    ? holdsLocks(self, self.nameOf(self.runner.address), shards)
    : Effect.succeed(false)
