/** Counts the rows that each step visits, for each way to declare a state. */
import { assert, it } from "@effect/vitest"
import { Effect, HashMap, Schema, Stream } from "effect"
import * as SortedMap from "effect-raft/SortedMap"
import { CommandFailed } from "effect-raft/StateMachine"
import * as Table from "effect-raft/Table"
import { type Codec, type Declaration, declarationsOf, start } from "./fixtures/DeclaredStates.ts"

const size = 6000

/** The numbers of the rows that were checked or indexed in the current step. */
const visited = new Set<number>()
const visit = (id: number) => visited.add(id).size > 0
const endStep = (): number => {
  const count = visited.size
  visited.clear()
  return count
}

const fields = { id: Schema.Int.check(Schema.makeFilter(visit)), title: Schema.String }
const fieldsOf = (id: number) => ({ id, title: "an order with a title of an ordinary length" })
class Order extends Schema.Class<Order>("Order")(fields) {}
const Row = Schema.Struct(fields)
const indexes = { byId: ({ id }: typeof Row.Type) => [visit(id) ? id : 0] as const }

interface Collection<A> {
  readonly schema: Codec
  readonly empty: A
  readonly set: (rows: A, id: number, row: typeof Row.Type) => A
  readonly expire?: (rows: A) => A
}

/** Runs an effect, and returns the most rows that it visits without letting another fiber run. */
const longestStep = <E>(effect: Effect.Effect<unknown, E>) => {
  let most = 0
  const sample = Effect.sync(() => most = Math.max(most, endStep()))
  endStep()
  return Effect.andThen(Effect.raceFirst(effect, Effect.forever(sample)), sample)
}

const check = Effect.fnUntraced(function*<A>(declaration: Declaration, { empty, expire, set }: Collection<A>) {
  const { agree, machine, update, updateOnDue, warnings } = yield* start(declaration, empty)
  const ids = Array.from({ length: size }, (_, id) => id)
  assert.isUndefined(yield* update((rows) => ids.reduce((all, id) => set(all, id, fieldsOf(id)), rows)))
  const command = Effect.fnUntraced(function*(step: string, run: (rows: A) => A, fails = false) {
    endStep()
    assert.strictEqual((yield* update(run)) instanceof CommandFailed, fails, step)
    assert.isAtMost(endStep(), 4, step)
  })
  const write = (id: number) => (rows: A) => set(rows, id, { id, title: "edited" })
  yield* command("an update", write(5))
  yield* command("an insertion", write(size))
  yield* command("a rejected row", (rows) => set(rows, 6, Object({ id: 6 })), true)
  yield* command("after a rejected row", write(7))
  updateOnDue(write(size + 1))
  assert.oneOf(endStep(), [1, 2, 3, 4], "onDue")

  const chunks: Array<Uint8Array> = []
  const collect = Stream.runForEach(yield* machine.snapshot, (chunk) => Effect.sync(() => chunks.push(chunk)))
  assert.isBelow(yield* longestStep(collect), size / 2, "a snapshot")
  const hash = () =>
    Array.from(machine.keep?.()?.bytes() ?? assert.fail(), (bytes) => {
      assert.isBelow(endStep(), size / 2, "a hash")
      return bytes.join()
    }).join("")
  const before = hash()
  assert.isBelow(yield* longestStep(machine.restore(Stream.fromIterable(chunks))), size * 0.75, "a restore")
  yield* agree
  assert.strictEqual(hash(), before)
  yield* command("after a restore", write(9))
  if (expire !== undefined) yield* command("a mass expiry", expire)
  yield* command("the last update", write(size - 1))
  assert.deepStrictEqual(warnings, [])
})

const testEach = <A>(name: string, collection: Collection<A>, only = /./) => {
  for (const [where, declaration] of Object.entries(declarationsOf(collection.schema, collection.empty))) {
    if (only.test(where)) it.effect(`${name} takes small steps with ${where}`, () => check(declaration, collection))
  }
}

const Rows = Table.schema(Schema.Int, Row, { indexes })
testEach("a Table", {
  schema: Rows,
  empty: Table.empty(Rows),
  set: (rows, id, row) => Table.set(rows, id, row),
  expire: (rows) => Table.expire(rows, "byId", { now: size / 4 })
})

const Orders = Table.schema(Schema.Int, Order, { indexes })
testEach("a Table of instances", {
  schema: Orders,
  empty: Table.empty(Orders),
  set: (rows, id, row) => Table.set(rows, id, new Order(row))
}, /^a class$|default in a class|TypeKey/)

testEach("a SortedMap", {
  schema: SortedMap.schema(Schema.Tuple([Schema.Int]), Row),
  empty: SortedMap.empty<readonly [number], typeof Row.Type>(),
  set: (rows, id, row) => SortedMap.set(rows, [id], row)
}, /^a class$|DefaultKey/)

// Effect's own parser rebuilds a `HashMap` in a class; see `wholeCopies.test.ts`.
testEach("a HashMap", {
  schema: Schema.HashMap(Schema.Int, Row),
  empty: HashMap.empty<number, typeof Row.Type>(),
  set: (rows, id, row) => HashMap.set(rows, id, row)
}, /tagged union|Option|DefaultKey/)
