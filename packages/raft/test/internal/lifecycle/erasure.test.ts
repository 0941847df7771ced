import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { MemoryStorage, StateMachine } from "effect-raft"
import * as Erasure from "../../../src/internal/lifecycle/erasure.ts"

type Arguments = Parameters<typeof Erasure.make>

const erased = { term: 1, index: 5 }

const machine = StateMachine.make({
  apply: () => {},
  read: () => {},
  snapshot: () => new Uint8Array(),
  restore: () => {}
})

const make = (guard: Arguments[1]["applier"]["guard"], parts?: Arguments[0]["hosted"]["parts"]) =>
  Effect.provide(
    Erasure.make(
      { current: { state: { id: "n1", log: { boundary: erased } } }, hosted: { machine, parts } },
      {
        applier: { guard },
        commands: { requestTick: () => assert.fail("it has asked for an entry") },
        events: { add: () => assert.fail("it has recorded an erasure") },
        operations: { snapshot: () => Effect.die("it has taken a snapshot") }
      }
    ),
    MemoryStorage.layer
  )

it.effect("lists the files of each part, and a part on disk that declares none", () =>
  Effect.gen(function*() {
    const disk = { bind: () => Effect.void, position: Effect.succeed(erased), reset: Effect.void }
    const files = { paths: ["/a", "/b"], setAside: () => ["/a.old"], size: () => 0, watch: () => Effect.never }
    const all = [
      { id: "Files", machine: { disk, files } },
      { id: "Disk", machine: { disk } },
      { id: "Memory", machine }
    ]
    const { remaining } = yield* (yield* make({}, { all })).survey
    assert.deepStrictEqual(remaining, [
      { kind: "state", path: "/a", part: "Files" },
      { kind: "state", path: "/b", part: "Files" },
      { kind: "setAside", path: "/a.old", part: "Files" },
      { kind: "state", path: "", part: "Disk" },
      { kind: "customStorage", path: "" }
    ])
  }))

it.effect.each([
  {
    replay: { checkpoints: { purge: () => Effect.succeed(true) } },
    reason: "its replay check still needs an old checkpoint"
  },
  { replay: { receipts: { erase: Effect.fail("the receipts are read-only") } }, reason: "the receipts are read-only" }
])("fails to purge if $reason", ({ reason, replay }) =>
  Effect.gen(function*() {
    const steps = yield* make({ replay })
    assert.propertyVal(yield* Effect.flip(steps.purge(erased)), "reason", reason)
  }))
