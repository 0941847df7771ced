/** The names in `RAFT_PEERS` that only a transport with addresses can resolve. */
import { RaftNode } from "@effect-raft/node"
import { assert, it } from "@effect/vitest"
import { ConfigProvider, Effect, Layer, Logger } from "effect"
import { TestConsole } from "effect/testing"
import { join } from "node:path"
import { temporaryDirectory } from "../../../../../test/fixtures/temporaryDirectory.ts"
import { effectRaft } from "../../Directory.ts"

it.live("a name in --nodes, and the name of a node to add, stand for the ID at that address", () =>
  Effect.gen(function*() {
    const root = yield* temporaryDirectory
    const [id, address] = ["n1-0000000a", `unix:${join(root, "n1.sock")}`]
    const node = RaftNode.layer([], { directory: join(root, "data"), id, members: [{ id, address }] })
    yield* Layer.build(Layer.provide(node, Logger.layer([])))
    const peers = `n1=${address}`
    const { err, out } = yield* effectRaft("add", "n1", address, "--nodes", peers).pipe(
      Effect.provide([TestConsole.layer, ConfigProvider.layer(ConfigProvider.fromEnvRecord({ RAFT_PEERS: peers }))])
    )
    assert.include(out, `${id} is already a voter`, err)
  }))
