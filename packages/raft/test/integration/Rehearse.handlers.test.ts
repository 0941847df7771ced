/** Tests that a rehearsal of unchanged code blames only the handlers whose results vary. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Option, Schema } from "effect"
import { Table } from "effect-raft"
import { produce } from "immer"
import { DateTime as Luxon } from "luxon"
import { nanoid } from "nanoid"
import { randomUUID } from "node:crypto"
import { type Definition, edit, enable, found, other, rehearse, service } from "../fixtures/RehearsedLog.ts"

const level4 = () => enable("effect-raft/shared-rows")

const Balance = Schema.Int.check(Schema.isGreaterThanOrEqualTo(0))
const Accounts = Table.schema(Schema.Int, Schema.Struct({ balance: Balance, id: Schema.String }), { indexes: {} })
type Accounts = typeof Accounts.Type
const bank = (definition: Definition<Accounts>) => service(Accounts, Table.empty(Accounts), definition)
const open = (all: Accounts, n: number, id = "") => Table.set(all, n, { balance: 10, id })
const change = (all: Accounts, n: number, by: number) =>
  Option.match(Table.get(all, n), {
    onNone: () => all,
    onSome: (row) => Table.set(all, n, { ...row, balance: row.balance + by })
  })
const inPlace = (all: Accounts, n: number) => {
  Option.map(Table.get(all, n), (row) => Object.assign(row, { balance: row.balance + 20 }))
  return all
}

describe("a correct handler", () => {
  const Rows = Schema.Struct({
    rows: Schema.Array(Schema.Struct({ n: Schema.Int, at: Schema.Date, text: Schema.String }))
  })
  type Rows = typeof Rows.Type
  const append = (text: () => unknown) => ({ rows }: Rows, n: number) => ({
    rows: [...rows, { n, at: new Date(0), text: String(text()) }]
  })
  const afterMillisecond = () => {
    for (const start = performance.now(); performance.now() < start + 1.1;);
    return Date.now()
  }
  const uses: Record<string, Definition<Rows>["edit"]> = {
    "Date.now": append(afterMillisecond),
    Luxon: append(() => Luxon.utc().plus({ months: 1 })),
    "a nanoid that is dropped": append(() => nanoid().length),
    Immer: (state, n) =>
      produce(state, ({ rows }) => {
        for (const row of rows) row.n++
        rows.push({ n, at: new Date(), text: "" })
      })
  }

  it.effect.each(Object.entries(uses))("with %s is no problem", ([, use]) =>
    Effect.gen(function*() {
      const layer = service(Rows, { rows: [] }, { ...use && { edit: use } })
      const log = [level4(), edit(1), { time: 700 }, edit(2), edit(3)]
      assert.deepStrictEqual(found(yield* rehearse(layer, layer, log)), [])
    }))
})

it.effect("a rehearsal of one layer does not blame a change in place for the rows of a random command", () => {
  const layer = bank({
    other: (all, n) => open(all, n, randomUUID()),
    edit: (all, n) => Table.size(all) === 1 && n === 1 ? inPlace(all, n) : change(all, 1, 0)
  })
  return Effect.map(
    rehearse(layer, layer, [level4(), other(), edit(), edit(2)]),
    (report) => assert.deepStrictEqual(found(report), ["UndeclaredEdit 1"])
  )
})
