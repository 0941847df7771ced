/** Runs the same `Counter.layer` in memory and on disks and sockets. Only the provided layers differ. */
import { FileStorage } from "@effect-raft/storage"
import { TcpTransport } from "@effect-raft/transport"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer, References } from "effect"
import * as MemoryNetwork from "effect-raft/MemoryNetwork"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import { type Storage } from "effect-raft/Storage"
import { type Transport } from "effect-raft/Transport"
import { mkdtemp, rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { freePorts } from "../../../test/fixtures/freePorts.ts"
import { Counter } from "../src/Counter.ts"

interface Member {
  readonly id: string
  readonly address: string
}

/** A node's storage and transport. */
type Backend<E> = (member: Member) => Layer.Layer<Storage | Transport, E>

const start = <E>(members: ReadonlyArray<Member>, backend: Backend<E>) =>
  Effect.forEach(
    members,
    (member) =>
      Layer.build(Counter.layer({ id: member.id, bootstrap: { members } }).pipe(Layer.provide(backend(member)))).pipe(
        Effect.map((services) => Context.get(services, Counter))
      )
  )

type Nodes = ReadonlyArray<Counter["Service"]>

/** Sends one command to each node. */
const add = (nodes: Nodes, amount: number) => Effect.forEach(nodes, (counter) => counter.Add({ amount }))

/** Suppresses connection log messages. */
const quietly = Effect.provideService(References.MinimumLogLevel, "Error")

const assertCounts = <E>(members: ReadonlyArray<Member>, backend: Backend<E>) =>
  Effect.gen(function*() {
    const nodes = yield* start(members, backend)

    assert.deepStrictEqual(yield* add(nodes, 2), [2, 4, 6])
    for (const counter of nodes) assert.strictEqual(yield* counter.Total(), 6)
  }).pipe(quietly)

const onMemory = ["n1", "n2", "n3"].map((id) => ({ id, address: id }))

const memory = (): Backend<never> => {
  const network = Layer.succeed(MemoryNetwork.MemoryNetwork, MemoryNetwork.make())
  return () => Layer.merge(MemoryStorage.layer, Layer.provide(MemoryNetwork.layerTransport, network))
}

const temporaryDirectory = Effect.acquireRelease(
  Effect.promise(() => mkdtemp(join(tmpdir(), "counter-"))),
  (directory) => Effect.promise(() => rm(directory, { recursive: true, force: true }))
)

const freeAddresses = (count: number) =>
  Effect.map(freePorts(count), (ports) => ports.map((port) => `127.0.0.1:${port}`))

const disksAndSockets = (directory: string): Backend<unknown> => ({ address, id }) =>
  Layer.merge(FileStorage.layer({ directory: join(directory, id) }), TcpTransport.layer({ listen: address }))

const onSockets = Effect.map(
  freeAddresses(3),
  (addresses) => addresses.map((address, i) => ({ id: `n${i + 1}`, address }))
)

describe("the counter", () => {
  it.live("counts on in-memory storage and an in-memory network", () => assertCounts(onMemory, memory()))

  it.live("counts on real disks and sockets, with the same service layer", () =>
    Effect.gen(function*() {
      yield* assertCounts(yield* onSockets, disksAndSockets(yield* temporaryDirectory))
    }))

  it.live("resumes from its total after all nodes restart", () =>
    Effect.gen(function*() {
      const members = yield* onSockets
      const backend = disksAndSockets(yield* temporaryDirectory)
      yield* Effect.scoped(assertCounts(members, backend))

      const nodes = yield* start(members, backend)

      assert.deepStrictEqual(yield* add(nodes, 4), [10, 14, 18])
    }).pipe(quietly))
})
