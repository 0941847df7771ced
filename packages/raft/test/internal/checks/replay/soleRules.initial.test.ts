/** Restarts a sole node with another initial state, as a generated value or an edit causes. */
import { assert, describe } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Locks, type Raft, Replicated } from "effect-raft"
import { type Billing, definition, indexIn, on, settle } from "../../../fixtures/EditedCluster.ts"
import { killAfter, serves } from "./receipts/Unsaved.ts"

class Salted extends Replicated.Service<Billing>()("app/Billing", {
  ...definition,
  state: Schema.Struct({ salt: Schema.Int, sum: Schema.Int })
}) {}

/** No command changes the salt, so the receipts match with any. */
const salted = (salt: number) =>
  Salted.toLayer(
    { salt, sum: 0 },
    {
      Charge: (state, { amount }) => [{ ...state, sum: state.sum + amount }, amount],
      Total: ({ salt, sum }) => salt + sum
    }
  )

const refusal = /the initial state of app\/Billing differs .* store that with a command/

describe("without a checkpoint, a killed sole node", () => {
  const test = on({ nodes: 1 }, { release: salted(1), canSave: false })

  test("stops for each other initial state, and starts with the original one", function*(n1) {
    yield* n1.kill
    for (const salt of [2, 3]) {
      yield* n1.start(salted(salt))
      assert.match(String(yield* n1.total), refusal)
      yield* n1.kill
    }
    yield* Effect.all([n1.start(salted(1)), serves(n1, 101)])
  })

  test("takes another initial state with RAFT_ACCEPT_REPLAY", function*(n1) {
    yield* Effect.all([n1.kill, n1.start(salted(2))])
    const index = indexIn(yield* n1.total)
    yield* Effect.all([n1.kill, n1.start(salted(2), index), serves(n1, 102)])
  })
})

describe("a sole node", () => {
  const test = on({ nodes: 1 }, { release: salted(1) })

  test("keeps its checkpoint's state after an edit of the initial one", function*(n1) {
    yield* Effect.all([killAfter(n1, n1.charge), n1.start(salted(2)), serves(n1, 201)])
    yield* Effect.all([n1.deploy(salted(3)), serves(n1, 201)])
  })

  test("keeps its snapshot's state after an edit of the initial one", function*(n1) {
    yield* Effect.all([n1.snapshot, killAfter(n1, n1.charge), n1.start(salted(2)), serves(n1, 201)])
  })
})

describe("a service that a sole node's snapshot omits", () => {
  const second = (salt: number) =>
    Object.assign((options: Raft.Options) => Replicated.node([Locks.layer, salted(salt)], options), {
      machine: Locks.layer.machine
    })
  const test = on({ nodes: 1 }, { release: second(1), charges: false })

  test("takes an edited initial state until its first command", function*(n1) {
    yield* Effect.all([n1.snapshot, n1.deploy(second(2)), serves(n1, 2), settle])
    yield* Effect.all([killAfter(n1, n1.charge), n1.start(second(2)), serves(n1, 102)])
  })

  test("takes no other initial state after its first command", function*(n1) {
    yield* Effect.all([n1.snapshot, killAfter(n1, n1.charge), n1.start(second(2))])
    assert.match(String(yield* n1.total), refusal)
  })
})
