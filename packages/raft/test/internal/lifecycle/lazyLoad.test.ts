import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { Raft } from "effect-raft"
import * as LazyLoad from "../../../src/internal/lifecycle/lazyLoad.ts"

it("the driver is loaded together with Raft, so a node starts synchronously", () => {
  assert.isFunction(Raft.layer)
  assert.isFunction(Effect.runSync(LazyLoad.load).make)
})
