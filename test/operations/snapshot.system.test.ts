/**
 * Tests that a snapshot transfer uses bounded memory. Both nodes run in one process with real disks and sockets, so its
 * memory covers both sides. `SNAPSHOT_MIB=1024` makes the state 1 GiB.
 */
import { FileStorage } from "@effect-raft/storage"
import { TcpTransport } from "@effect-raft/transport"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer, Random, Schedule, Stream } from "effect"
import * as Raft from "effect-raft/Raft"
import * as RaftConfig from "effect-raft/RaftConfig"
import { StateMachine } from "effect-raft/StateMachine"
import { join } from "node:path"
import { crc32 } from "node:zlib"
import { collectGarbage } from "../../packages/raft/test/fixtures/collectGarbage.ts"
import { eventually } from "../fixtures/eventually.ts"
import { freePorts } from "../fixtures/freePorts.ts"
import { temporaryDirectory } from "../fixtures/temporaryDirectory.ts"

const mebibyte = 1024 * 1024
const size = Number(process.env["SNAPSHOT_MIB"] ?? 192) * mebibyte
/** The allowed memory growth: a few chunks per side, and less than the state. */
const memoryLimit = 160 * mebibyte

/** One MiB of the state, generated deterministically from its index. */
const chunkAt = (index: number): Uint8Array => {
  const chunk = new Uint32Array(mebibyte / 4)
  let value = index + 1
  for (let at = 0; at < chunk.length; at++) {
    value = (Math.imul(value, 1_664_525) + 1_013_904_223) | 0
    chunk[at] = value
  }
  return new Uint8Array(chunk.buffer)
}

/** A state machine that never holds its whole state in memory. It records the size and checksum of what it restores. */
const machine = () => {
  const restored = { size: 0, checksum: 0 }
  const service = StateMachine.of({
    apply: (commands) => Effect.succeed(commands.map(() => "done")),
    read: () => Effect.succeed(restored),
    snapshot: Effect.succeed(
      Stream.range(0, size / mebibyte - 1).pipe(Stream.rechunk(1), Stream.map(chunkAt))
    ),
    restore: (bytes) =>
      Effect.andThen(
        Effect.sync(() => Object.assign(restored, { size: 0, checksum: 0 })),
        Stream.runForEach(bytes, (chunk) =>
          Effect.sync(() => {
            restored.size += chunk.length
            restored.checksum = crc32(chunk, restored.checksum)
          }))
      )
  })
  return { restored, service }
}

const expected = () => {
  let checksum = 0
  for (let index = 0; index < size / mebibyte; index++) checksum = crc32(chunkAt(index), checksum)
  return { size, checksum }
}

it.live("a snapshot larger than the memory limit is taken, sent and restored", () =>
  Effect.gen(function*() {
    const directory = yield* temporaryDirectory
    const ports = yield* freePorts(2)
    const member = (index: number) => ({ id: `n${index + 1}`, address: `127.0.0.1:${ports[index] ?? 0}` })
    const start = Effect.fnUntraced(function*(index: number, state: StateMachine["Service"]) {
      const { address, id } = member(index)
      const layer = Raft.layer({ id, bootstrap: index === 0 ? { members: [member(0)] } : undefined }).pipe(
        Layer.provide(Layer.succeed(StateMachine, state)),
        Layer.provide(FileStorage.layer({ directory: join(directory, id) })),
        Layer.provide(TcpTransport.layer({ listen: address })),
        Layer.provide(RaftConfig.layer({ entriesKept: 1, requestTimeout: 120_000 }))
      )
      return Context.get(yield* Layer.build(layer), Raft.Raft)
    })
    const first = yield* start(0, machine().service)
    const propose = Effect.retry(first.propose(new Uint8Array([1])), Schedule.spaced(20))
    for (let count = 0; count < 10; count++) yield* propose
    let peak = 0
    const before = process.memoryUsage.rss()
    const buffersBefore = process.memoryUsage().arrayBuffers
    const watch = Effect.sync(() => {
      const { arrayBuffers, rss } = process.memoryUsage()
      peak = Math.max(peak, rss)
      // V8 collects garbage late if earlier test files have left a large heap in this process.
      if (arrayBuffers - buffersBefore > memoryLimit / 3) collectGarbage()
    })
    yield* Effect.forkScoped(Effect.repeat(watch, Schedule.spaced(20)))

    yield* first.snapshot
    yield* propose
    const second = machine()
    const joined = yield* start(1, second.service)
    yield* Effect.retry(first.addVoter(member(1)), Schedule.spaced(50))
    const { commit } = yield* first.status
    yield* eventually("n2 has caught up", joined.status, { until: ({ applied }) => applied >= commit, every: 50 })

    // The peak covers taking, sending and restoring the snapshot, but not the garbage of `expected`.
    const growth = peak - before
    assert.deepStrictEqual(second.restored, expected())
    assert.strictEqual(yield* joined.read("which"), second.restored)
    const report = `${Math.round(growth / mebibyte)} MiB more for a snapshot of ${size / mebibyte} MiB`
    assert.isBelow(growth, memoryLimit, report)
    yield* Effect.logInfo(report)
  }).pipe(Effect.scoped, Random.withSeed("snapshot")))
