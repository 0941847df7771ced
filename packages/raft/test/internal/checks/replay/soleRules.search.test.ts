/** A sole node whose state schema changes: migrations, their rollback, and edited checks. */
import { assert, describe } from "@effect/vitest"
import { Effect, Exit, Result, Schema } from "effect"
import { Migration, type Raft, Replicated } from "effect-raft"
import {
  Billing,
  boxed,
  definition,
  indexIn,
  minified,
  type Node,
  on,
  original,
  settle,
  Total
} from "../../../fixtures/EditedCluster.ts"
import { killAfter, refusalOf, serves } from "./receipts/Unsaved.ts"

const Sum = Schema.Struct({ sum: Schema.Int })
const toSum = Migration.convert(Schema.Int, Sum, (sum) => ({ sum }))
const test = on({ nodes: 1 })

/** The migrated service. Its replies are typed as those of `Billing`, but declared as `success`. */
const migrated = (
  Charge: (state: typeof Sum.Type) => readonly [typeof Sum.Type, unknown] | Result.Result<never, string>,
  success: Schema.Codec<unknown, unknown> = Schema.Int,
  migrations = [toSum]
) => {
  const commands = { Charge: Replicated.command({ payload: { amount: Schema.Int }, success, error: Schema.String }) }
  return Replicated.Service<Billing>()("app/Billing", { ...definition, commands, state: Sum })
    .toLayer({ sum: 0 }, { Charge, Total: ({ sum }) => sum }, { migrations })
}

const rollBackAfter = (node: Node, release: typeof original) =>
  Effect.all([
    node.deploy(release),
    node.attempt(Billing.use(({ Charge }) => Charge({ amount: 100 }))),
    node.deploy(original)
  ])

/** Reproduces the first charge, and raises the price of later ones. */
const price = (sum: number) => sum === 0 ? 100 : 125

describe("the rollback of a migration", () => {
  test("stops for another reply, and names the version to start", function*(n1) {
    const raised = migrated(({ sum }) => [{ sum: sum + price(sum) }, price(sum)])
    yield* rollBackAfter(n1, raised)
    assert.match(yield* refusalOf(n1), /ran before this restart, because this one cannot load the saved state/)
    yield* Effect.all([n1.deploy(raised), serves(n1, 225), n1.deploy(original)])
    yield* n1.deploy(original, indexIn(yield* refusalOf(n1)))
    yield* Effect.all([serves(n1, 200), n1.kill, n1.start(original), serves(n1, 200)])
  })

  test("names that version also if the checkpoint is older than the command", function*(n1) {
    yield* Effect.all([n1.deploy(migrated(({ sum }) => [{ sum: sum + price(sum) }, price(sum)])), n1.total, settle])
    yield* killAfter(n1, n1.attempt(Billing.use(({ Charge }) => Charge({ amount: 100 }))))
    yield* n1.start(original)
    assert.include(yield* refusalOf(n1), "because this one cannot load the saved state")
  })

  test("stops for another outcome", function*(n1) {
    yield* rollBackAfter(n1, migrated(({ sum }) => sum > 0 ? Result.fail("closed") : [{ sum: 100 }, 100]))
    assert.include(yield* refusalOf(n1), "it no longer fails")
  })

  test("is unchecked for the same reply", function*(n1) {
    yield* Effect.all([rollBackAfter(n1, boxed(0)), serves(n1, 200, /Charge has changed, and no earlier hash/)])
  })

  const incomparable = {
    "no reply": migrated(({ sum }) => [{ sum: sum + 100 }, undefined], Schema.Void),
    "a reply of another schema": migrated(({ sum }) => [{ sum: sum + 100 }, "paid"], Schema.String)
  }
  for (const [reply, release] of Object.entries(incomparable)) {
    test(`stops for an edited source and ${reply}`, function*(n1) {
      yield* Effect.all([rollBackAfter(n1, release), refusalOf(n1)])
    })
  }
})

describe("a new field in the rows", () => {
  const release = (Row: Schema.Codec<object, unknown>, row: object, migrations: ReadonlyArray<Migration.Migration>) =>
    Replicated.Service<Billing>()("app/Billing", {
      ...definition,
      commands: { Charge: Replicated.command({ payload: { amount: Schema.Int } }) },
      state: Schema.Struct({ rows: Schema.Array(Row) })
    }).toLayer(
      { rows: [] },
      { Charge: ({ rows }) => [{ rows: [...rows, row] }, undefined], Total: ({ rows }) => 100 * rows.length },
      { migrations }
    )
  const before = release(Sum, { sum: 1 }, [])
  const step = Migration.set("rows.tax", Schema.Int, {}, () => 0)
  const after = release(Schema.Struct({ ...Sum.fields, tax: Schema.Int }), { sum: 1, tax: 0 }, [step])

  on({ nodes: 1 }, { release: before })("deploys and rolls back, if the handler's source is the same", function*(n1) {
    yield* Effect.all([killAfter(n1, n1.charge), n1.start(after), serves(n1, 200)])
    yield* Effect.all([n1.charge, n1.deploy(before), serves(n1, 300)])
  })
})

describe("two services", () => {
  class Other extends Replicated.Service<Other>()("app/Other", { ...definition, state: Schema.Int }) {}
  const other = (fee: number) => Other.toLayer(0, { Charge: (sum) => [sum + 1 + fee, 1], Total })
  const node = (billing: typeof original, fee = 0) =>
    Object.assign((options: Raft.Options) => Replicated.node([billing, other(fee)], options), {
      machine: billing.machine
    })
  const chargeOther = (n1: Node) => n1.attempt(Other.use(({ Charge }) => Charge({ amount: 1 })) as Effect.Effect<never>)
  const test = on({ nodes: 1 }, { release: node(original) })

  test("name the edited service", function*(n1) {
    yield* killAfter(n1, Effect.all([n1.charge, chargeOther(n1), n1.charge]))
    yield* Effect.all([n1.start(node(minified, 1)), refusalOf(n1, "app/Other.Charge")])
    yield* Effect.all([n1.deploy(node(minified)), serves(n1, 300)])
  })

  test("keep the difference in one if the other matches the baseline", function*(n1) {
    const raised = migrated(({ sum }) => [{ sum: sum + price(sum) }, price(sum)])
    yield* Effect.all([n1.deploy(node(raised)), n1.charge, chargeOther(n1), n1.deploy(node(original)), refusalOf(n1)])
  })
})

describe("a step that draws its values", () => {
  let draws = 0
  const drawing = migrated(({ sum }) => [{ sum: sum + 100 }, 100], Schema.Int, [
    Migration.convert(Schema.Int, Sum, () => ({ sum: 1000 * ++draws }))
  ])

  for (const stored of ["snapshot", "checkpoint"]) {
    test(`keeps them through a kill right after the first read: from a ${stored}`, function*(n1) {
      if (stored === "snapshot") yield* n1.snapshot
      n1.host.canSnapshot = false
      yield* n1.deploy(drawing)
      const first = Number(yield* n1.total)
      yield* Effect.all([n1.kill, n1.start(drawing), serves(n1, first)])
      yield* Effect.all([n1.charge, n1.kill, n1.start(drawing), serves(n1, first + 100)])
    })
  }

  test("serves nothing, and writes no receipt, until they are saved", function*(n1) {
    n1.host.canSave = false
    yield* Effect.all([n1.snapshot, n1.deploy(drawing)])
    assert.notInclude(
      (yield* Effect.all([n1.charge, n1.total], { concurrency: 2 })).map((each) => typeof each),
      "number"
    )
    n1.host.canSave = true
    yield* Effect.all([n1.kill, n1.start(drawing)])
    assert.strictEqual(Number(yield* n1.total) % 1000, 100)
  })

  test("can be rolled back until the next snapshot", function*(n1) {
    yield* Effect.all([n1.snapshot, n1.deploy(drawing), n1.total, settle, n1.deploy(original), serves(n1, 100)])
  })
})

describe("an edited check of the state schema", () => {
  const upTo = (max: number) =>
    Replicated.Service<Billing>()("app/Billing", {
      ...definition,
      state: Schema.Int.check(Schema.isLessThanOrEqualTo(max))
    }).toLayer(0, { Charge: (sum, { amount }) => [sum + amount, amount], Total })
  const charge = (node: Node) => node.attempt(Billing.use(({ Charge }) => Charge({ amount: 100 })))

  describe.each([
    { edit: "tightened", from: 500, to: 150, total: 200, outcome: "it now fails" },
    { edit: "loosened", from: 150, to: 500, total: 100, outcome: "it no longer fails" }
  ])("that is $edit", ({ from, outcome, to, total }) => {
    const alone = on({ nodes: 1 }, { release: upTo(from) })
    const among = on({}, { release: upTo(from) })
    const advice = /A check in the state schema has changed. First let a new `version` of each command reject/

    alone("stops a killed sole node", function*(n1) {
      yield* Effect.all([killAfter(n1, charge(n1)), n1.start(upTo(to))])
      assert.match(yield* refusalOf(n1), RegExp(`${outcome}.*A check in the state schema has changed`))
    })

    alone("leaves the state of a sole node that has stopped cleanly", function*(n1) {
      yield* Effect.all([charge(n1), n1.deploy(upTo(to)), serves(n1, total)])
      assert.match(n1.host.warnings, advice)
    })

    among("stops a member that has stopped cleanly", function*(n1) {
      yield* Effect.all([charge(n1), n1.deploy(upTo(to)), settle])
      assert.strictEqual(yield* n1.total, "Busy")
      assert.match(yield* n1.alarm, advice)
      yield* Effect.all([n1.deploy(upTo(from)), settle])
      assert.strictEqual(yield* n1.total, total)
    })

    among("stops a killed member before it serves another state", function*(n1, n2) {
      yield* Effect.all([n1.kill, settle])
      assert.strictEqual(Exit.isSuccess(yield* charge(n2)), total === 200)
      yield* n1.start(upTo(to))
      assert.isString(yield* n1.total)
      yield* settle
      assert.match(yield* n1.alarm, advice)
    })
  })

  on({}, { release: upTo(500) })("stops no member if no command is affected", function*(n1, n2) {
    for (const node of [n1, n2]) yield* Effect.all([node.deploy(upTo(400)), settle, node.charge])
    yield* serves(n1, 300)
  })
})
