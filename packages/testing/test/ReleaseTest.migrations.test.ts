import * as ReleaseTest from "@effect-raft/testing/ReleaseTest"
import { assert, it } from "@effect/vitest"
import { Effect, Logger, Schema } from "effect"
import { Migration, Replicated } from "effect-raft"

type Row = Readonly<Record<string, string>>
type State = { readonly books: ReadonlyArray<Row> }

const stateOf = (...fields: ReadonlyArray<string>): Schema.Codec<State, unknown> =>
  Schema.Struct({ books: Schema.Array(Schema.Struct(Object.fromEntries(fields.map((name) => [name, Schema.String])))) })

const release = (fields: ReadonlyArray<string>, ...migrations: ReadonlyArray<Replicated.EarlierState<State>>) =>
  Replicated.Service()("app/Library", {
    state: stateOf(...fields),
    commands: { Add: Replicated.command({ payload: { text: Schema.String } }) },
    queries: {}
  }).toLayer(
    { books: [] },
    { Add: (_, { text }) => [{ books: [Object.fromEntries(fields.map((name) => [name, text]))] }, undefined] },
    { migrations }
  )

/** Returns the warnings and the failure. */
const findings = Effect.fnUntraced(function*(before: ReleaseTest.Services, after: ReleaseTest.Services) {
  const lines: Array<string> = []
  yield* ReleaseTest.check(before, after, { rounds: 1 }).pipe(
    Effect.provide(
      Logger.layer([Logger.make(({ logLevel, message }) => logLevel === "Warn" && lines.push(`warns: ${message}`))])
    ),
    Effect.catchDefect((defect) => Effect.sync(() => lines.push(`fails: ${defect}`)))
  )
  return lines.join("\n")
})

const moved = (from: string, to: string) => ({ books }: State) => ({
  books: books.map((row) => ({ [to]: row[from] ?? "" }))
})
const whole = (from: string, to: string) => Replicated.migrateFrom(stateOf(from), moved(from, to))
const convert = (from: string) => Migration.convert(stateOf(from), stateOf("b"), moved(from, "b"))
const set = (suffix: string) =>
  Migration.set("books.b", Schema.String, { row: { b: Schema.String } }, ({ b }) => b + suffix)
const note = (text: string | undefined) =>
  Migration.all([Migration.set("books.x", Schema.optionalKey(Schema.String), {}, () => text), drop])
const [toB, toC, drop] = [
  Migration.rename("books.a", "b"),
  Migration.rename("books.b", "c"),
  Migration.remove("books.x")
]
const [nothing, changed] = [/^$/, /^fails: .*entry 1 .* is deployed, but has changed/]

const cases = [
  ["prints the step for a renamed field", [], [], /^fails: [^]*Migration\.rename\("books\.b", "c"\)/],
  ["accepts an appended step", [toB, set("!")], [toB, set("!"), toC], nothing],
  ["accepts an updated migrateFrom", [whole("a", "b")], [whole("a", "c"), whole("b", "c")], nothing],
  ["accepts steps in place of a migrateFrom", [whole("a", "b")], [Migration.all([toB]), toC], nothing],
  ["accepts convert in place of a migrateFrom", [whole("a", "b")], [convert("a"), toC], nothing],
  [
    "reports a changed stored schema",
    [whole("a", "b")],
    [whole("z", "c"), toC],
    /^warns: entry 1 .*no longer read[^\n]*$/
  ],
  ["reports a wrong replacement", [whole("a", "b")], [Migration.all([toB, set("!")]), toC], /^warns: .*result differs/],
  ["rejects an edited path", [toB], [Migration.rename("books.z", "b"), toC], changed],
  ["rejects an edited function", [set("!")], [set("?"), toC], changed],
  ["rejects an edited convert", [convert("a")], [convert("z"), toC], changed],
  ["rejects a deleted step", [drop], [toC], changed],
  [
    "asks for a name for a second step on one path",
    [set("")],
    [set(""), set(""), toC],
    /^warns: .*Wrap entry 2 in[^\n]*$/
  ],
  ["accepts that step with a name", [set("")], [set(""), Migration.all([set("")], { name: "again" }), toC], nothing],
  ["rejects a renamed entry", [set("!")], [Migration.all([set("!")], { name: "shout" }), toC], changed],
  ["accepts a step that leaves a key absent", [note(undefined)], [note(undefined), toC], nothing],
  ["rejects a value in place of an absent key", [note(undefined)], [note("new"), toC], changed],
  [
    "blames a new step before the handler",
    [],
    [set("!"), toC],
    /First check Migration\.set.*If the .*`version: 2` on Add/
  ],
  ["rejects reordered steps", [toB, drop], [drop, toB, toC], changed]
] as const

for (const [name, deployed, next, expected] of cases) {
  it.effect(
    name,
    () =>
      Effect.map(
        findings(release(["b"], ...deployed), release(["c"], ...next)),
        (found) => assert.match(found, expected)
      )
  )
}

it.effect("suggests no step for a rollback", () =>
  Effect.map(ReleaseTest.rollback(release(["a"]), release(["a", "b"]), { rounds: 1 }), (result) => {
    assert.match(JSON.stringify(result), /unknown to this version/)
    assert.notInclude(JSON.stringify(result), "Migration.")
  }))
