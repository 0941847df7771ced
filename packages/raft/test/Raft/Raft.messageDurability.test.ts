/**
 * Checks every message that a node sends against the node's disk at that moment, because peers rely on the durability
 * that the message promises.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Random } from "effect"
import { Log, type Message } from "effect-raft/engine"
import * as Entries from "effect-raft/Entries"
import type * as MemoryStorage from "effect-raft/MemoryStorage"
import type { Storage } from "effect-raft/Storage"
import { type Envelope, Transport } from "effect-raft/Transport"
import * as TestNodes from "../../../../test/fixtures/TestNodes.ts"

/** Whether the disk has what the message promises, or has since moved to a later term. */
const isDurable = (disk: MemoryStorage.MemoryDisk, id: string, to: string, message: Message.Message): boolean => {
  const { hardState: { term, votedFor }, log } = disk.recovered
  if (term > message.term) return true
  switch (message._tag) {
    case "RequestVote":
      return term === message.term && votedFor === id
    case "VoteReply":
      return !message.granted || (term === message.term && votedFor === to)
    case "AppendReply":
      return !message.accepted || (term === message.term && log.last >= message.match)
    case "AppendEntries":
      return term === message.term && votedFor === id
    default:
      return true
  }
}

/** Whether the attached entries match the message header. */
const entriesMatch = ({ entries, message }: Envelope): boolean => {
  if (message._tag !== "AppendEntries" || entries === undefined) return true
  const { last, previous, runs } = message
  return entries.first === previous.index + 1 && Entries.last(entries) === last
    && JSON.stringify(Log.sliceRuns(entries.runs, previous.index + 1, last)) === JSON.stringify(runs)
}

interface Watch {
  readonly violations: Array<string>
  readonly sent: Map<Message.Message["_tag"], number>
}

const checkingTransport =
  ({ violations, sent }: Watch): NonNullable<TestNodes.Options["transport"]> => (id, disk, transport) =>
    Transport.of({
      join: (self, receive) =>
        Effect.map(transport.join(self, receive), (connection) => ({
          ...connection,
          send: (to, envelope) => {
            const { message } = envelope
            sent.set(message._tag, (sent.get(message._tag) ?? 0) + 1)
            if (!isDurable(disk, id, to, message)) violations.push(`${id} promises ${to} ${JSON.stringify(message)}`)
            if (!entriesMatch(envelope)) violations.push(`${id} sends ${to} entries that do not match the message`)
            return connection.send(to, envelope)
          }
        }))
    })

/** Disks with a random write latency while `isSlow` is set. A closing node finishes its writes. */
const slow = (speed: { isSlow: boolean }) => (_: string, storage: Storage["Service"]): Storage["Service"] => ({
  ...storage,
  write: (writes) =>
    Random.nextIntBetween(1, 40).pipe(
      Effect.flatMap((millis) => speed.isSlow ? Effect.sleep(millis) : Effect.void),
      Effect.andThen(storage.write(writes))
    )
})

const config = { snapshotEntries: 30, entriesKept: 5, snapshotChunkBytes: 100, requestTimeout: 1000 }

describe("a message that a node sends", () => {
  for (const seed of ["a", "b", "c"]) {
    it.effect(`promises only what is on its disk, with slow disks and leader changes, seed ${seed}`, () =>
      Effect.gen(function*() {
        const watch: Watch = { violations: [], sent: new Map() }
        const speed = { isSlow: true }
        const nodes = yield* TestNodes.make({ config, storage: slow(speed), transport: checkingTransport(watch) })
        for (let round = 0; round < 12; round++) {
          const leader = yield* nodes.awaitLeader
          const proposals = Array.from(
            { length: 10 },
            (_, i) => leader.raft.propose(TestNodes.bytes(`${round}/${i}`))
          )
          yield* Effect.forkChild(Effect.forEach(proposals, Effect.exit, { concurrency: "unbounded" }))
          yield* TestNodes.elapse(Effect.void, yield* Random.nextIntBetween(1, 300))
          // Some in-flight writes come from a deposed leader.
          yield* nodes.network.isolate(leader.id)
          yield* TestNodes.elapse(Effect.exit(leader.raft.propose(TestNodes.bytes("lost"))), 1500)
          yield* nodes.network.heal
          yield* TestNodes.elapse(Effect.void, 500)
        }
        yield* nodes.awaitLeader
        speed.isSlow = false
        yield* TestNodes.elapse(Effect.void, 1000)

        assert.deepStrictEqual(watch.violations, [])
        // No message violated durability, and all nodes have the same state.
        const [first, ...others] = nodes.running().map(({ applied }) => applied)
        assert.isAbove(first?.length ?? 0, 50)
        assert.strictEqual(new Set(first).size, first?.length)
        for (const applied of others) assert.deepStrictEqual(applied, first)
        for (const tag of ["RequestVote", "VoteReply", "AppendReply", "AppendEntries"] as const) {
          assert.isAbove(watch.sent.get(tag) ?? 0, 10, tag)
        }
      }).pipe(Effect.scoped, Random.withSeed(seed)))
  }
})
