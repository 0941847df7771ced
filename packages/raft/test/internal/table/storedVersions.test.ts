import { assert, it } from "@effect/vitest"
import { Effect, Exit, Schema } from "effect"
import { Raft } from "effect-raft"
import * as Table from "effect-raft/Table"
import { SeededRandom } from "../../../../../test/fixtures/SeededRandom.ts"
import { ids, scenario } from "../service/seal/Scripted.ts"

const Fields = Schema.Struct({ group: Schema.Int, command: Schema.Int })
class Row extends Schema.Class<Row>("Row")(Fields.fields) {}
type Fields = typeof Fields.Type

const tableOf = (row: Schema.Codec<Fields>) =>
  Table.schema(Schema.String, row, { indexes: { byGroup: ({ group }) => [group] } })
const [Structs, Classes] = [tableOf(Fields), tableOf(Row)]
type Rows = typeof Structs.Type
class State extends Schema.Class<State>("State")({ rows: Classes }) {}

/** A write without a group removes its row. The first command fills the table, and the others cross each bound. */
const writesOf = (command: number) => {
  const random = new SeededRandom(command + 1)
  const length = command === 0 ? 900 : [1, 3, 16, 24, 2, 140][command % 6]!
  return Array.from({ length }, () => ({
    key: `k${random.between(0, 600)}`,
    group: random.between(0, 5) === 0 ? undefined : random.between(0, 9)
  }))
}

const isDiscarded = (command: number) => command % 5 === 4

const listed = (entries: Iterable<readonly [string, Fields]>) =>
  Array.from(entries, ([key, { command, group }]) => `${group} ${key} ${command}`)

const pageOf = (rows: Rows) => Table.page(rows, "byGroup", { limit: 1000 }).entries

const plain = {
  rowOf: (fields: Fields): Fields => Object.assign(fields, { extra: 1 }),
  stateOf: (rows: Rows) => ({ rows })
}

const kinds = {
  structs: { ...plain, Rows: Structs, state: Schema.Struct({ rows: Structs }) },
  classes: {
    Rows: Classes,
    state: State,
    rowOf: (fields: Fields): Fields => new Row(fields),
    stateOf: (rows: Rows) => new State({ rows })
  },
  "structs under a decoding default": {
    ...plain,
    Rows: Structs,
    state: Schema.Struct({ rows: Structs.pipe(Schema.withDecodingDefaultKey(Effect.succeed(Table.empty(Structs)))) })
  }
}

for (const [name, { Rows, rowOf, state, stateOf }] of Object.entries(kinds)) {
  it.effect(`a table of ${name} agrees with a Map through discarded commands and restores`, () =>
    scenario<{ readonly rows: Rows }>({
      state,
      initial: stateOf(Table.empty(Rows)),
      run: (current, command) => {
        const rows = writesOf(command).reduce(
          (all, { group, key }) =>
            group === undefined ? Table.remove(all, key) : Table.set(all, key, rowOf({ group, command })),
          current.rows
        )
        const pages = command % 4 === 3 ? [] : [current.rows, rows].map((each) => listed(pageOf(each)))
        if (isDiscarded(command)) throw new Error("discarded")
        return [stateOf(rows), pages]
      }
    }, function*({ cluster, get, run }) {
      let model = new Map<string, Fields>()
      for (let command = 0; command < 24; command++) {
        const next = new Map(model)
        for (const { group, key } of writesOf(command)) {
          if (group === undefined) next.delete(key)
          else next.set(key, { group, command })
        }
        const pages = command % 4 === 3 ? [] : [model, next].map((each) => listed(each).toSorted())
        const exit = yield* Effect.exit(run(command))
        assert.deepStrictEqual(Exit.isSuccess(exit) && exit.value, !isDiscarded(command) && pages)
        if (!isDiscarded(command)) model = next
        if (command === 11) {
          yield* get("n3")
          yield* cluster.node("n3").run(Raft.Raft.use((raft) => raft.snapshot))
          yield* Effect.andThen(cluster.node("n3").kill, cluster.start("n3"))
        }
        const entries = pageOf((yield* get(ids[command % 3])).rows)
        assert.deepStrictEqual(listed(entries), listed(model).toSorted())
        assert.isTrue(entries.every(([, row]) => Object.isFrozen(row) && !("extra" in row)))
      }
    }))
}
