/** Tests that a table's indexes follow a row that is edited in place, and then stored or removed. */
import { assert, it } from "@effect/vitest"
import { Effect, Option, Record, Result, Schema } from "effect"
import { CommandFailed } from "effect-raft/StateMachine"
import * as Table from "effect-raft/Table"
import { sealedCapability, sharedRowsCapability } from "../../../src/internal/capabilities/serviceCapabilities.ts"
import { hasConsumed } from "../../../src/internal/service/machine/backlogProgress.ts"
import { declarationsOf, machineOf, start } from "../../fixtures/DeclaredStates.ts"
import { assertChecksums } from "../../fixtures/rowChecksums.ts"

class Row extends Schema.Class<Row>("Row")({
  isOpen: Schema.mutableKey(Schema.Boolean),
  at: Schema.Date,
  owner: Schema.Struct({ name: Schema.mutableKey(Schema.String) }),
  tags: Schema.mutable(Schema.Array(Schema.String))
}) {}

let calls = 0
const Rows = Table.schema(Schema.Int, Row, {
  indexes: {
    byTime: ({ at, isOpen }) => isOpen ? [at] : undefined,
    byTag: { keys: ({ tags }) => tags.map((tag) => [tag] as const) },
    byName: ({ owner }) => {
      calls++
      return [owner.name]
    }
  },
  unique: ["byName"]
})
type Rows = typeof Rows.Type

const rowOf = (id: number) =>
  new Row({ isOpen: true, at: new Date(id + 1), owner: { name: `${id}` }, tags: ["a", "b"] })
const filled = (length = 70) => Table.fromIterable(Rows, Array.from({ length }, (_, id) => [id, rowOf(id)] as const))
const declarations = () => declarationsOf(Rows, Table.empty(Rows))
const get = (rows: Rows, id: number) => Option.getOrThrow(Table.get(rows, id))
const set = (rows: Rows, id: number, row: Row) => Result.getOrThrow(Table.trySet(rows, id, row))
const close = (id: number) => (rows: Rows) => set(rows, id, Object.assign(get(rows, id), { isOpen: false }))

const orderOf = (rows: Rows) =>
  (["byTime", "byTag", "byName"] as const).map((name) => Array.from(Table.range(rows, name), ([id]) => id).join())

const checked = (rows: Rows) => {
  assert.deepStrictEqual(orderOf(rows), orderOf(Table.fromIterable(Rows, rows)))
  return rows
}

const edits: ReadonlyArray<(row: Row) => unknown> = [
  (row) => row.isOpen = !row.isOpen,
  (row) => row.at.setTime(row.at.getTime() + 10),
  (row) => row.owner.name = `x${row.owner.name}`,
  (row) => row.tags.pop(),
  (row) => row.tags.push("c")
]

const writes: ReadonlyArray<(rows: Rows, id: number) => Rows> = [
  (rows, id) => set(rows, id, get(rows, id)),
  (rows, id) => Result.getOrThrow(Table.tryModify(rows, id, (row) => new Row({ ...row }))),
  (rows, id) => set(rows, id, new Row({ ...get(rows, id), at: new Date(5), tags: ["d"] })),
  (rows, id) => Table.remove(rows, id)
]

const changes = edits.flatMap((edit) =>
  writes.map((write) => (rows: Rows, id: number) => {
    edit(get(rows, id))
    return write(rows, id)
  })
)

it("after random edits, insertions and expiries, the indexes equal rebuilt ones", () => {
  const below = (limit: number) => Math.floor(Math.random() * limit)
  for (const first of changes) {
    let rows = checked(first(checked(filled()), 40))
    for (let step = 1; step < 40; step++) {
      const id = below(12)
      rows = Table.has(rows, id) ? changes[below(changes.length)]!(rows, id) : set(rows, id, rowOf(id))
      rows = checked(step % 15 === 0 ? Table.expire(rows, "byTime", { now: step }) : rows)
    }
  }
})

it.effect.each(Record.keys(declarations()))(
  "with %s, the indexes follow each edit before the seal",
  Effect.fnUntraced(function*(name) {
    const { update, updateOnDue } = yield* start(declarations()[name], filled(), sealedCapability)
    for (let id = 0; id < 4; id++) yield* update((rows) => set(set(rows, id, get(rows, id)), 70 + id, rowOf(70 + id)))
    for (const [id, change] of changes.entries()) assert.isUndefined(yield* update((rows) => change(checked(rows), id)))
    for (const id of [50, 51]) updateOnDue(close(id))
    assert.isUndefined(yield* update(checked))
  })
)

it.effect("an edit changes the state's hash to that of a restored member", () =>
  Effect.gen(function*() {
    const machine = yield* machineOf(Rows, filled(), sealedCapability)
    yield* machine.run(close(1))
    const before = machine.hash()
    yield* machine.run(close(2))
    const after = machine.hash()
    yield* machine.restore(yield* machine.snapshot)
    assert.notDeepEqual(after, before)
    assert.deepStrictEqual(machine.hash(), after)
  }))

it("an earlier version follows the edits, because a failed command keeps it", () => {
  const rows = checked(filled())
  checked(close(3)(close(2)(Table.remove(rows, 1))))
  checked(rows)
})

it("editing rows that have the same deadline counts as progress", () => {
  const tied = Array.from(filled(), ([id, row]) => [id, new Row({ ...row, at: new Date(1) })] as const)
  const rows = checked(Table.fromIterable(Rows, tied))
  assert.isTrue(hasConsumed(rows, close(1)(close(0)(rows))))
})

it("an edit frees its old unique key, and is indexed even if the write conflicts", () => {
  const rows = checked(filled())
  get(rows, 1).owner.name = "ann"
  assert.deepStrictEqual<unknown>(Table.trySet(rows, 1, rowOf(2)), Result.fail({ index: "byName", key: 2 }))
  assert.deepStrictEqual<unknown>(Table.trySet(rows, 99, get(rows, 1)), Result.fail({ index: "byName", key: 1 }))
  checked(set(rows, 99, rowOf(1)))
})

it("an unchanged row returns the same table, an edited row a new one, and neither rebuilds an index", () => {
  const rows = checked(filled(2000))
  calls = 0
  assert.strictEqual(set(rows, 1999, get(rows, 1999)), rows)
  const closed = close(1)(rows)
  assert.notStrictEqual(closed, rows)
  assert.strictEqual(Table.count(close(2)(closed), "byTime"), 1998)
  assert.isBelow(calls, 20)
})

it.effect("before rows are shared, removing an edited row still fails its command", () =>
  Effect.gen(function*() {
    const { update } = yield* start(declarations()["a struct"], filled(), sharedRowsCapability, sealedCapability)
    const reply = yield* update((rows) => {
      get(checked(rows), 1).at.setTime(500)
      return Table.remove(rows, 1)
    })
    assert.instanceOf(reply, CommandFailed)
  }))

it("checksums follow their rows through splits, merges and an expiry", () => {
  const ids = Array.from({ length: 1200 }, (_, at) => at * 7919 % 1200)
  const full = ids.reduce((rows, id) => set(rows, id, rowOf(id)), checked(filled(0)))
  for (const start of [full, Table.expire(full, "byTime", { now: 400 })]) {
    assertChecksums(start)
    assertChecksums(ids.slice(0, 900).reduce((rows, id) => Table.remove(rows, id), start))
    const emptied = ids.reduce((rows, id) => Table.remove(rows, id), start)
    assert.strictEqual(Table.size(Table.remove(set(emptied, 1, rowOf(1)), 1)), 0)
  }
})

it.effect("two tables that share their rows keep the checksums of their own indexes", () =>
  Effect.gen(function*() {
    const Up = Table.schema(Schema.Int, Schema.Int, { indexes: { byValue: (value) => [value] } })
    const Down = Table.schema(Schema.Int, Schema.Int, { indexes: { byValue: (value) => [-value] } })
    const up = Table.fromIterable(Up, Array.from({ length: 100 }, (_, id) => [id, id] as const))
    const machine = yield* machineOf(Schema.Struct({ up: Up, down: Down }), { up, down: Table.empty(Down) })
    yield* machine.run((state) => ({ up: state.up, down: state.up }))
    yield* machine.run((state) => ({ up: Table.set(state.up, 50, -1), down: Table.set(state.down, 50, 200) }))
    const state = yield* machine.current
    assert.deepStrictEqual([Table.due(state.up, "byValue"), Table.due(state.down, "byValue")], [-1, -200])
    for (const table of [state.up, state.down]) assertChecksums(table)
  }))

it.effect("the indexes of a sealed state follow a new row that its handler edits in place", () =>
  Effect.gen(function*() {
    const { update } = yield* start(declarations()["a struct"], filled(0))
    for (const id of [1, 2, 3]) {
      assert.isUndefined(yield* update((rows) => close(id)(set(checked(rows), id, rowOf(id)))))
    }
    const reply = yield* update((rows) => {
      assert.deepStrictEqual([Table.size(rows), [...Table.range(rows, "byTime")]], [3, []])
      assert.isFrozen(get(rows, 1))
      return checked(rows)
    })
    assert.isUndefined(reply)
  }))
