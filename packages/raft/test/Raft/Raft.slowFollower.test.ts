/** Compaction beside a member whose link is slow, or that has stopped responding. */
import { assert, it } from "@effect/vitest"
import { Clock, Effect, Layer, Queue } from "effect"
import { MemoryNetwork, MemoryStorage, Raft, RaftConfig, StateMachine } from "effect-raft"
import { Transport } from "effect-raft/Transport"
import { TestClock } from "effect/testing"
import { seeded } from "../../../../test/fixtures/TestNodes.ts"

const state = new Uint8Array(2_000_000)
const command = new Uint8Array(3000)
const bytesPerMilli = 250
const config = {
  electionTimeout: 2000,
  snapshotEntries: 50,
  entriesKept: 10,
  snapshotChunkBytes: 25_000,
  maxEntriesInFlight: 16
}
const machine = StateMachine.make({ apply: () => 0, read: () => 0, snapshot: () => state, restore: () => {} })

const start = (options: Raft.Options, join: Transport["Service"]["join"]) =>
  Raft.make(options).pipe(
    Effect.provideService(Transport, { join }),
    Effect.provideService(StateMachine.StateMachine, machine),
    (node) =>
      Effect.flatMap(
        Layer.build(Layer.merge(Layer.fresh(MemoryStorage.layer), RaftConfig.layer(config))),
        (services) => Effect.provideContext(node, services)
      )
  )

/** A leader with a snapshot, and a learner that has just been added behind a slow link. */
const cluster = Effect.gen(function*() {
  const network = MemoryNetwork.make()
  const clock = yield* Clock.Clock
  const link = { isUp: true, freeAt: 0, transfers: new Set<number>() }
  const queue = yield* Queue.make<{ readonly at: number; readonly deliver: () => unknown }>()
  yield* Effect.forkScoped(Effect.forever(Effect.flatMap(
    Queue.take(queue),
    ({ at, deliver }) => Effect.map(Effect.sleep(Math.max(0, at - clock.currentTimeMillisUnsafe())), deliver)
  )))
  const bootstrap = { members: [{ id: "n1", address: "n1" }] }
  const leader = yield* start(
    { id: "n1", bootstrap },
    (self, receive) =>
      Effect.map(network.join(self, receive), (connection) => ({
        ...connection,
        send: (to, envelope) => {
          if (!link.isUp) return true
          const { entries, message } = envelope
          const isChunk = message._tag === "InstallSnapshot" && message.length > 0
          if (isChunk) link.transfers.add(message.snapshot.index)
          const bytes = isChunk ? message.length : entries?.bytes.length ?? 0
          link.freeAt = Math.max(link.freeAt, clock.currentTimeMillisUnsafe()) + bytes / bytesPerMilli
          return Queue.offerUnsafe(queue, { at: link.freeAt, deliver: () => connection.send(to, envelope) })
        }
      }))
  )
  const member = yield* start({ id: "n2" }, network.join)
  /** Uses 60% of the link. */
  const write = Effect.andThen(
    Effect.forkScoped(leader.propose(command), { startImmediately: true }),
    TestClock.adjust(command.length / (0.6 * bytesPerMilli))
  )
  yield* TestClock.adjust(5000)
  while ((yield* leader.status).snapshot === 0) yield* write
  yield* Effect.forkScoped(leader.changeMembership({ _tag: "AddLearner", member: { id: "n2", address: "n2" } }))
  const lag = Effect.zipWith(leader.status, member.status, ({ commit }, { applied }) => commit - applied)
  const catchUp = Effect.gen(function*() {
    while ((yield* lag) > 5 && link.transfers.size <= 1) yield* write
  })
  return { catchUp, leader, link, write }
})

it.effect("a new member catches up in one transfer while writes use 60% of its link", () =>
  seeded(Effect.gen(function*() {
    const { catchUp, link } = yield* cluster
    yield* catchUp
    assert.strictEqual(link.transfers.size, 1)
  })))

it.effect.each(["during its transfer", "after it has caught up"])(
  "the log stays bounded beside a member that stops responding %s",
  (when) =>
    seeded(Effect.gen(function*() {
      const { catchUp, leader, link, write } = yield* cluster
      yield* when === "during its transfer" ? Effect.replicateEffect(write, 50) : catchUp
      link.isUp = false
      const kept: Array<number> = []
      while (kept.length * command.length < 2 * state.length) {
        yield* write
        const { first, snapshot } = yield* leader.status
        kept.push(snapshot + 1 - first)
      }
      assert.isAtMost(Math.max(...kept) * command.length, 1.1 * state.length)
      assert.strictEqual(kept.at(-1), config.entriesKept)
    }))
)
