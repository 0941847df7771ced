import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Logger, Option } from "effect"
import { Storage } from "effect-raft/Storage"
import { type Envelope, Transport } from "effect-raft/Transport"
import * as TestNodes from "./TestNodes.ts"

const { bytes, result, seeded, until } = TestNodes

const maxEntryBytes = 1000

/** A message has 100 bytes more, and 4 for each entry. */
const maxBytes = maxEntryBytes + 100

const sizeOf = ({ chunk, entries }: Pick<Envelope, "chunk" | "entries">): number =>
  (chunk?.length ?? 0) + (entries?.bytes.length ?? 0) + 4 * (entries?.ends.length ?? 0)

/** A network that carries no larger messages, as TCP with `maxFrameBytes`. */
const narrow = (transport: Transport["Service"]) =>
  Transport.of({
    join: (self, receive) =>
      Effect.map(transport.join(self, receive), (connection) => ({
        ...connection,
        maxEntryBytes,
        send: (to, envelope) => sizeOf(envelope) <= maxBytes && connection.send(to, envelope)
      }))
  })

/** A disk that takes no larger changes, as `FileStorage` with `maxRecordBytes`. */
const tight = (storage: Storage["Service"]) =>
  Storage.of({
    ...storage,
    maxEntryBytes,
    write: (writes, options) =>
      writes.every(({ entries }) => entries === undefined || sizeOf({ entries }) <= maxBytes)
        ? storage.write(writes, options)
        : Effect.die(new Error("a change is too large"))
  })

const config = { entriesKept: 10 }

describe("a command that is allowed, and larger than", () => {
  it.effect.each(
    [
      ["a message", { transport: (_: string, __: unknown, transport: Transport["Service"]) => narrow(transport) }],
      ["a change of the storage", { storage: (_: string, storage: Storage["Service"]) => tight(storage) }]
    ] as const
  )("%s is refused, and the cluster goes on", ([, between]) => {
    const said: Array<unknown> = []
    const logger = Logger.make(({ message }) => void said.push(message))
    return seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ config, ...between })
      const { id, raft } = yield* nodes.awaitLeader
      const away = nodes.running().find((node) => node.id !== id)?.id ?? assert.fail("there is nobody else")

      const refused = yield* result(raft.propose(bytes("x".repeat(maxEntryBytes + 1))))
      yield* nodes.stop(away)
      const many = yield* result(
        Effect.forEach(
          Array.from({ length: 500 }),
          (_, place) => raft.propose(bytes("x".repeat(place < 300 ? 1 : 90))),
          {
            concurrency: "unbounded"
          }
        )
      )
      // After this the log has no entries for the node that is away.
      yield* result(raft.snapshot)
      yield* nodes.start(away)

      assert.isTrue(Exit.hasDies(refused))
      assert.include(`${refused}`, "exceeds maxCommandBytes, which is 1000 on this node")
      assert.isTrue(Exit.isSuccess(many), `${many}`)
      yield* until(Effect.sync(() => nodes.get(away).applied.length === 500 ? Option.some(true) : Option.none()))
      assert.include(`${said}`, "maxCommandBytes is 4194304, but commands are limited to 1000 bytes")
    })).pipe(Effect.provide(Logger.layer([logger])))
  })
})
