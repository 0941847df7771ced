import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Option } from "effect"
import { Storage } from "effect-raft/Storage"
import { type Envelope, Transport } from "effect-raft/Transport"
import * as Logs from "../../../../../test/fixtures/Logs.ts"
import * as TestNodes from "../../../../../test/fixtures/TestNodes.ts"

const { bytes, result, seeded, until } = TestNodes

const maxEntryBytes = 1000

/** A message has an overhead of 100 bytes, plus 4 per entry. */
const maxBytes = maxEntryBytes + 100

const sizeOf = ({ chunk, entries }: Pick<Envelope, "chunk" | "entries">): number =>
  (chunk?.length ?? 0) + (entries?.bytes.length ?? 0) + 4 * (entries?.ends.length ?? 0)

/** A transport that drops larger messages, like TCP with `maxFrameBytes`. */
const limitTransport = (transport: Transport["Service"]) =>
  Transport.of({
    join: (self, receive) =>
      Effect.map(transport.join(self, receive), (connection) => ({
        ...connection,
        maxEntryBytes,
        send: (to, envelope) => sizeOf(envelope) <= maxBytes && connection.send(to, envelope)
      }))
  })

/** A storage that rejects larger writes, like `FileStorage` with `maxRecordBytes`. */
const limitStorage = (storage: Storage["Service"]) =>
  Storage.of({
    ...storage,
    maxEntryBytes,
    write: (writes, options) =>
      writes.every(({ entries }) => entries === undefined || sizeOf({ entries }) <= maxBytes)
        ? storage.write(writes, options)
        : Effect.die(new Error("a write is too large"))
  })

const config = { entriesKept: 10 }

describe("a command within the configured limit but larger than", () => {
  it.effect.each(
    [
      ["a message", {
        transport: (_: string, __: unknown, transport: Transport["Service"]) => limitTransport(transport)
      }],
      ["a storage record", { storage: (_: string, storage: Storage["Service"]) => limitStorage(storage) }]
    ] as const
  )("%s is rejected, and the cluster keeps working", ([, wrappers]) => {
    const logs: Array<string> = []
    return seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ config, ...wrappers })
      const { id, raft } = yield* nodes.awaitLeader
      const stopped = nodes.running().find((node) => node.id !== id)?.id ?? assert.fail("there is no other node")

      const rejected = yield* result(raft.propose(bytes("x".repeat(maxEntryBytes + 1))))
      yield* nodes.stop(stopped)
      const many = yield* result(
        Effect.forEach(
          Array.from({ length: 500 }),
          (_, i) => raft.propose(bytes("x".repeat(i < 300 ? 1 : 90))),
          {
            concurrency: "unbounded"
          }
        )
      )
      // This compacts the entries that the stopped node lacks.
      yield* result(raft.snapshot)
      yield* nodes.start(stopped)

      assert.isTrue(Exit.hasDies(rejected))
      assert.include(`${rejected}`, "exceeds maxCommandBytes, which is 1000 on this node")
      assert.isTrue(Exit.isSuccess(many), `${many}`)
      yield* until(Effect.sync(() => nodes.get(stopped).applied.length === 500 ? Option.some(true) : Option.none()))
      assert.include(`${logs}`, "maxCommandBytes is 4194304, but commands are limited to 1000 bytes")
    })).pipe(Effect.provide(Logs.into(logs)))
  })
})
