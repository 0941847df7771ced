/** Tests `RaftNode.directory` in the test kits. */
import { RaftNode } from "@effect-raft/node"
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { appendFileSync, existsSync, readFileSync } from "node:fs"
import { join } from "node:path"

/** A node that records each of its starts in its directory. */
const recording = (directories: Set<string>) =>
  Layer.unwrap(Effect.map(RaftNode.directory, (directory) => {
    directories.add(directory)
    appendFileSync(join(directory, "starts"), "x")
    return RaftNode.serve([])
  }))

it.effect("each node of a TestCluster keeps its own directory through a restart, until the test ends", () =>
  Effect.gen(function*() {
    const directories = new Set<string>()
    const starts = yield* TestCluster.scenario(recording(directories), (cluster) =>
      Effect.gen(function*() {
        yield* cluster.node("n2").kill
        yield* cluster.start("n2")
        return [...directories].map((directory) => readFileSync(join(directory, "starts"), "utf8"))
      }))
    assert.sameMembers(starts, ["x", "xx", "x"])
    assert.deepStrictEqual([...directories].filter(existsSync), [])
  }))

it.effect("layerTest has a directory until it is released", () =>
  Effect.gen(function*() {
    const look = Effect.tap(RaftNode.directory, (directory) => Effect.sync(() => assert.isTrue(existsSync(directory))))
    assert.isFalse(existsSync(yield* Effect.provide(look, RaftNode.layerTest)))
  }))
