/** The types that programs derive from `scenario`. `pnpm check` compiles them. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { expectTypeOf, it } from "@effect/vitest"
import type { Layer } from "effect"
import type { Locks, Raft } from "effect-raft"
import type { NodeSettings } from "effect-raft/integration/NodeSettings"
import type { Storage } from "effect-raft/Storage"
import type { Transport } from "effect-raft/Transport"

it("a wrapper can call a value of the first parameter's type, and pass it on", () => {
  type Node = Parameters<typeof TestCluster.scenario>[0]
  const build = (node: Node, options: Raft.Options) => node(options)
  expectTypeOf(build).returns.toEqualTypeOf<Layer.Layer<unknown, unknown, Storage | Transport>>()
  const forward = (...parameters: Parameters<typeof TestCluster.scenario>) => TestCluster.scenario(...parameters)
  expectTypeOf(forward).parameter(0).toEqualTypeOf<Node>()
})

it("with type arguments, the first parameter's type includes a layer", () => {
  type Node = Parameters<typeof TestCluster.scenario<Locks.Locks, never, void, never>>[0]
  expectTypeOf<Layer.Layer<Locks.Locks | Raft.Raft, never, Storage | Transport | NodeSettings>>().toExtend<Node>()
  expectTypeOf<typeof Locks.layer>().toExtend<Parameters<typeof TestCluster.scenario<Locks.Locks, unknown, 1, 1>>[0]>()
})
