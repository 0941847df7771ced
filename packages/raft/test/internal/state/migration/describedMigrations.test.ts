import { assert, it } from "@effect/vitest"
import { Schema } from "effect"
import { Migration, Replicated } from "effect-raft"
import { compareEntries, describeMigration } from "../../../../src/internal/state/migration/describedMigrations.ts"
import type { Entry } from "../../../../src/internal/state/migration/step.ts"

const reads = { row: { price: Schema.Int } }
const toCents = Migration.set("price", Schema.Int, reads, ({ price }) => price * 100)
const reformatted = Migration.set("price", Schema.Int, reads, (row) => 100 * row.price)
const addFee = Migration.set("price", Schema.Int, reads, ({ price }) => price + 30)
const namedFee = Migration.all([addFee], { name: "add the fee" })
const scale = (factor: number) => Migration.set("price", Schema.Int, reads, ({ price }) => price * factor)
const random = Migration.set("id", Schema.Finite, {}, () => Math.random())
const remove = Migration.remove("views")
const whole = Replicated.migrateFrom(Schema.Int, (state) => state)

const changed = (change: string) => ({ _tag: "Changed", entry: 1, change })
const [set, removal] = [`Migration.set("price", …)`, `Migration.remove("views")`]
const shared = { _tag: "SharedName", entry: 2, earlier: 1, name: "set price" }
const swapped = changed(`its ${set} is now entry 2`)

it.each<readonly [string, ReadonlyArray<Entry>, ReadonlyArray<Entry>, ReadonlyArray<object>]>([
  ["an appended step", [toCents], [toCents, remove], []],
  ["a reformatted function", [toCents], [reformatted], []],
  ["a deployed step inside `all`", [toCents, namedFee], [Migration.all([toCents]), Migration.all([namedFee])], []],
  ["steps in place of a migrateFrom", [whole], [Migration.all([toCents, remove])], []],
  ["new entries without a name", [whole], [whole, whole, Migration.all([])], []],
  ["a step before a deployed one", [toCents], [remove, toCents], [changed(`it was ${set}, and is now ${removal}`)]],
  ["a step before a deployed migrateFrom", [whole], [remove, whole], [changed("its `migrateFrom` is now entry 2")]],
  ["steps in place of the first of two migrateFroms", [whole, whole], [remove, whole], []],
  [
    "steps in place of a migrateFrom, and a new one",
    [whole],
    [remove, Replicated.migrateFrom(Schema.String, Number)],
    []
  ],
  ["a deleted step", [toCents], [], [changed(`it was ${set}, and is now missing`)]],
  ["a renamed entry", [addFee], [namedFee], [changed(`its name was "set price", and is now "add the fee"`)]],
  ["a new step on the path of a deployed one", [toCents], [toCents, addFee], [shared]],
  ["two new steps on one path", [], [toCents, addFee], [shared]],
  ["two deployed steps on one path", [toCents, addFee], [toCents, addFee], []],
  ["a named step on the path of a deployed one", [toCents], [toCents, namedFee], []],
  ["a new step before a deployed one on its path", [toCents], [addFee, toCents], [swapped]],
  ["a swap of two steps from one helper", [scale(100)], [scale(2), scale(100)], [swapped]],
  ["a new step from the same helper", [scale(100)], [scale(100), scale(2)], [shared]],
  ["no edit of a random step", [random], [random], []],
  ["a name for the wrong one of the two", [toCents], [addFee, Migration.all([toCents], { name: "new" })], [swapped]]
])("compares the lists after %s", (_, deployed, next, findings) => {
  assert.deepEqual<unknown>(compareEntries(deployed.map(describeMigration), next.map(describeMigration)), findings)
})

it("rejects an empty name, which would turn off the check", () => {
  assert.throws(() => Migration.all([toCents], { name: "" }), /must not be empty/)
})

it("describes an absent result, so that `ReleaseTest` can compare it", () => {
  const { steps } = describeMigration(Migration.set("zip", Schema.optionalKey(Schema.Int), {}, () => undefined))
  assert.deepStrictEqual(steps?.[0]?.computes?.run({ row: {}, state: {} }), {})
})
