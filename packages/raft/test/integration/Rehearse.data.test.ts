import { assert, describe, it } from "@effect/vitest"
import { Effect, Redacted, Schema } from "effect"
import { Migration, Replicated, Table } from "effect-raft"
import { type Definition, edit, enable, found, rehearse, service } from "../fixtures/RehearsedLog.ts"

const credit = Schema.optionalKey(Schema.Int)
const User = Schema.Struct({ credit, token: Schema.RedactedFromValue(Schema.String) })
const Users = Table.schema(Schema.String, User, { indexes: {} })
const State = Schema.Struct({ users: Users })
type State = typeof State.Type
type Entry = readonly [string, typeof User.Type]
type Steps = NonNullable<Definition<State>["migrations"]>

const register = ({ users }: State, n: number): State => ({
  users: Table.set(users, `u${n}`, { credit: n, token: Redacted.make("hunter3") })
})
const release = (migrations: Steps) => service(State, { users: Table.empty(Users) }, { migrations, edit: register })
const stored = { users: [["Ann", { credit: 7, token: "hunter1" }], ["ann", { token: "hunter2" }]] }
const deploy = (...steps: Steps) => rehearse(release([]), release(steps), [], stored)

const lower = (rows: Iterable<Entry>) => Array.from(rows, ([key, row]): Entry => [key.toLowerCase(), row])
const rebuild = (change: (rows: Iterable<Entry>) => Iterable<Entry>) =>
  Migration.set("users", Users, { row: { users: Users } }, (row) => Table.fromIterable(Users, change(row.users)))
const lowerAll = (state: State): State => ({ users: Table.fromIterable(Users, lower(state.users)) })

describe("a lost row", () => {
  it.effect.each([
    { name: "colliding keys", step: rebuild(lower), problems: ["KeysCollide 1"] },
    {
      name: "keys that collide in a convert",
      step: Migration.convert(State, State, lowerAll),
      row: `"<redacted>"`,
      problems: ["KeysCollide 1"]
    },
    {
      name: "keys that collide in a migrateFrom",
      step: Replicated.migrateFrom(State, lowerAll),
      row: `"<redacted>"`,
      problems: ["KeysCollide 1"]
    },
    { name: "a filter", step: rebuild((rows) => [...rows].slice(1)), problems: [] },
    { name: "a merge", step: rebuild((rows) => new Map(lower(rows))), problems: [] }
  ])(
    "is shown without its secret after $name",
    ({ problems, row = `{"credit":7,"token":"<redacted>"}`, step }) =>
      Effect.map(deploy(step), (report) => {
        assert.deepStrictEqual(found(report), problems)
        assert.deepStrictEqual(report.rows, [{ service: "app/Shop", path: "state.users", before: 2, after: 1 }])
        assert.deepStrictEqual(report.steps?.map(({ discarded, example }) => [discarded, example]), [
          [1, `state.users at the key "Ann": ${row} becomes nothing`]
        ])
      })
  )

  it.effect("is blamed on the step in which the keys collide", () =>
    Effect.map(deploy(Migration.remove("users.credit"), rebuild(lower)), ({ problems: [problem] }) => {
      assert.strictEqual(problem?.summary, `Migration.set("users", …) loses rows whose keys collide`)
      assert.include(problem?.example, `the key "ann"`)
    }))

  it.effect("is no problem of a later deploy, although the snapshot predates the step", () =>
    Effect.gen(function*() {
      const deployed = [rebuild(lower)]
      const same = yield* rehearse(release(deployed), release(deployed), [], stored)
      assert.deepStrictEqual([same.problems, same.rows, same.steps], [[], [], []])
      const later = yield* rehearse(
        release(deployed),
        release([...deployed, Migration.remove("users.bio")]),
        [],
        stored
      )
      assert.deepStrictEqual(
        [later.problems, later.steps?.map(({ step }) => step)],
        [[], [`Migration.remove("users.bio")`]]
      )
    }))
})

it.effect("counts the rows that the log adds to the snapshot", () =>
  Effect.gen(function*() {
    const fill = Migration.set("users.credit", Schema.Int, { row: { credit } }, (row) => row.credit ?? 0)
    const { problems, rows, steps } = yield* rehearse(
      release([]),
      release([fill]),
      [enable(), edit(1), edit(2)],
      stored
    )
    assert.deepStrictEqual([problems, rows?.map(({ after, before }) => [before, after])], [[], [[4, 4]]])
    assert.deepStrictEqual(steps?.map(({ changed, discarded, set }) => [set, changed, discarded]), [[1, 0, 0]])
  }))

it.effect("hides a secret that a step encodes into a plain field", () =>
  Effect.gen(function*() {
    const Noted = Table.schema(Schema.String, Schema.Struct({ ...User.fields, note: Schema.String }), { indexes: {} })
    const copy = Migration.set(
      "users.note",
      Schema.String,
      { row: User.fields },
      (row) => btoa(Redacted.value(row.token))
    )
    const next = service(Schema.Struct({ users: Noted }), { users: Table.empty(Noted) }, { migrations: [copy] })
    const { steps } = yield* rehearse(release([]), next, [], stored)
    assert.strictEqual(steps?.[0]?.example, `state.users.note at the key "Ann": nothing becomes "<redacted>"`)
  }))

it.effect("hides a plain field that a step turns into a secret, and escapes control characters", () =>
  Effect.gen(function*() {
    const Secret = Schema.RedactedFromValue(Schema.String)
    const [row, Hashed] = [{ password: Schema.String }, Schema.Struct({ hash: Secret })]
    const migrations = [
      Migration.set("hash", Secret, { row }, ({ password }) => Redacted.make(`${password.length}!`)),
      Migration.remove("password"),
      Migration.remove("bio")
    ]
    const deployed = service(Schema.Array(Schema.Struct({ ...row, bio: Schema.String })), [])
    const rows = [{ password: "hunter2", bio: "\u202e" }]
    const { steps } = yield* rehearse(deployed, service(Schema.Array(Hashed), [], { migrations }), [], rows)
    assert.deepStrictEqual(steps?.map(({ example }) => example), [
      `state.hash at the key 0: nothing becomes "<redacted>"`,
      `state.password at the key 0: "<redacted>" becomes nothing`,
      `state.bio at the key 0: "\ufffd" becomes nothing`
    ])
  }))

it.effect("names the step that discards values before it blames a handler", () =>
  Effect.gen(function*() {
    const next = service(
      State,
      { users: Table.empty(Users) },
      { migrations: [Migration.remove("users.bio"), Migration.remove("users.credit")], edit: (state) => state }
    )
    const { problems } = yield* rehearse(release([]), next, [enable(), edit(1)], stored)
    assert.include(
      problems.find(({ kind }) => kind === "UndeclaredEdit")?.advice,
      `First check Migration.remove("users.credit") (discards 2 stored values) and Migration.remove("users.bio")`
    )
  }))
