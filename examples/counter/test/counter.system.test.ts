/** Runs the node on real disks and sockets. */
import { RaftNode } from "@effect-raft/node"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer, References } from "effect"
import { join } from "node:path"
import { freePorts } from "../../../test/fixtures/freePorts.ts"
import { temporaryDirectory } from "../../../test/fixtures/temporaryDirectory.ts"
import { Counter } from "../src/Counter.ts"
import * as CounterNode from "../src/CounterNode.ts"

/** Starts all members, sends one command to each, and stops them. */
const addOnEach = Effect.fnUntraced(
  function*(root: string, members: ReadonlyArray<{ id: string; address: string }>, amount: number) {
    const nodes = yield* Effect.forEach(members, ({ id }) =>
      CounterNode.layer.pipe(
        Layer.provide([RaftNode.layerFiles, RaftNode.layerTcp()]),
        Layer.provide(RaftNode.layerSettings({ directory: join(root, id), id, members, exitOnFatal: false })),
        Layer.build
      ), { concurrency: "unbounded" })
    return yield* Effect.forEach(nodes, (node) => Context.get(node, Counter).Add({ amount }))
  },
  Effect.scoped,
  Effect.provideService(References.MinimumLogLevel, "Error")
)

it.live("counts on disks and sockets, and resumes from its total after all nodes restart", () =>
  Effect.gen(function*() {
    const root = yield* temporaryDirectory
    const members = (yield* freePorts(3)).map((port, index) => ({ id: `n${index + 1}`, address: `127.0.0.1:${port}` }))

    assert.deepStrictEqual(yield* addOnEach(root, members, 2), [2, 4, 6])
    assert.deepStrictEqual(yield* addOnEach(root, members, 4), [10, 14, 18])
  }))
