/** What the stores know of the runner of this process. */
import { Raft } from "effect-raft/Raft"
import * as Clock from "effect/Clock"
import type { Sharding } from "effect/cluster/Sharding"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Random from "effect/Random"
import { moment } from "../elapsedTime.ts"
import * as MailboxRequests from "../mailboxRequests.ts"
import { type Home, nameOf } from "../service/processNames.ts"
import { ShardLeases } from "./shardLeases.ts"

export class LocalRunner extends Context.Service<LocalRunner, {
  /** The runner that this process has registered last, if any. */
  runner: { readonly address: string; readonly text: string } | undefined
  /** Effect's part of the runner, once a caller or an entity of this process has told of it. */
  sharding: Sharding["Service"] | undefined
  /** No other process has the same, nor has this one after a restart. */
  readonly ticket: string
  /** The member of the cluster that this process is, if it is one. */
  readonly home: Home | undefined
  /** Names this process as the runner with an address. */
  readonly nameOf: (address: string) => string
  readonly locks: ShardLeases
  /** How long a silent runner keeps its locks, in milliseconds. */
  readonly lockExpiration: number
  /** For so long a request of this process may come again, in milliseconds. */
  readonly repeats: number
  /** Whether this process has a node of its own. */
  readonly hasNode: boolean
  readonly asking: MailboxRequests.MailboxRequests
}>()("effect-raft/stores/Self") {
  /** `lockExpiration` is in milliseconds. */
  static readonly layer = (lockExpiration: number, hasNode: boolean) =>
    Layer.effect(
      LocalRunner,
      Effect.gen(function*() {
        const ticket = yield* draw
        const home = hasNode ? yield* findHome(ticket) : undefined
        return {
          runner: undefined,
          sharding: undefined,
          ticket,
          home,
          nameOf: (address) => nameOf(address, ticket, home),
          locks: new ShardLeases(),
          lockExpiration,
          // The last one may be on its way for a while.
          repeats: 2 * lockExpiration,
          hasNode,
          asking: MailboxRequests.make(lockExpiration)
        }
      })
    )
}

/**
 * Programs may seed their random numbers, and then two of them draw the same ones. So a ticket also has the time of
 * both clocks, and the number of a fiber.
 */
const draw = Effect.gen(function*() {
  const clock = yield* Clock.Clock
  const { id } = yield* Effect.forkChild(Effect.void)
  const chance = yield* Random.nextIntBetween(0, 2 ** 32)
  const parts = [clock.currentTimeMillisUnsafe(), clock.monotonicTimeNanosUnsafe(), id, chance]
  return parts.map((part) => part.toString(36)).join("-")
})

/** The ticket of the first stores over each node. It names the start of the node. */
const starts = new WeakMap<Raft["Service"], string>()

const findHome = Effect.fnUntraced(function*(ticket: string): Effect.fn.Return<Home | undefined> {
  const raft = Option.getOrUndefined(yield* Effect.serviceOption(Raft))
  if (raft === undefined) return undefined
  const start = starts.get(raft) ?? ticket
  starts.set(raft, start)
  return { member: (yield* raft.status).id, start }
})

/**
 * Whether a runner has these locks for certain. After a third of their time the cluster is asked, which renews them.
 */
export const isSure = (
  { lockExpiration, locks }: LocalRunner["Service"],
  runner: string,
  shards: ReadonlyArray<string>
) => Effect.map(moment, (now) => shards.every((shard) => locks.has(runner, shard, now, lockExpiration / 3)))

/**
 * Whether the own node can answer for these shards: no other runner can store a reply there, because this one has their
 * locks for certain.
 */
export const answersFor = (self: LocalRunner["Service"], shards: ReadonlyArray<string>) =>
  self.hasNode && self.runner !== undefined
    ? isSure(self, self.nameOf(self.runner.address), shards)
    : Effect.succeed(false)
