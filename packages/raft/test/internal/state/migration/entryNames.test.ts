import { assert, it } from "@effect/vitest"
import { Schema } from "effect"
import { Migration, Replicated } from "effect-raft"
import { atVersion, errorOf, layerOf, type Migrations, restore } from "../../../fixtures/MigratedState.ts"

const State = Schema.Struct({ a: Schema.Int, b: Schema.Int })
const initial = { a: 1, b: 1 }
const set = (path: string) => Migration.set(path, Schema.Int, {}, () => 1)
const [a, b] = [set("a"), set("b")]
const named = (name: string, step = a) => Migration.all([step], { name })
const whole = Replicated.migrateFrom(State, (state) => state)
const convert = Migration.convert(State, State, (state) => state)
const load = (migrations: Migrations, stored: unknown) => restore(layerOf(State, initial, migrations), stored)
const snapshotOf = async (migrations: Migrations) => (await load(migrations, initial)).text

it("stores names that no release may change, in the key that 0.10.0 ignores", async () => {
  const entries = [Migration.all([Migration.rename("c", "a"), Migration.remove("d")]), b, convert, named("mine"), whole]
  const key = String.raw`"value after [\"rename c to a, remove d\",\"set b\",\"convert\",\"mine\",\"\"]"`
  assert.strictEqual(await snapshotOf(entries), `{"effect-raft/state":6,${key}:{"a":1,"b":1}}`)
  assert.strictEqual(await snapshotOf([whole]), `{"effect-raft/state":2,"value":{"a":1,"b":1}}`)
})

const odd = named(`"€" \\ ]}:,\n`)
const [accepted, moved, replaced] = [/^no error$/, /as entry 1 .* now entry 2\. No data/, /name: "set a"/]

it.each<readonly [string, Migrations, Migrations, RegExp]>([
  ["an appended step", [a], [a, b], accepted],
  ["a name with punctuation", [odd], [odd, b], accepted],
  ["a step before a deployed one", [a], [b, a], moved],
  ["a migrateFrom before a deployed step", [a], [whole, a], moved],
  ["a named step before a deployed one with its path", [a], [named("again"), a], moved],
  ["a replaced step", [a], [b], replaced],
  ["a deleted step, with a new one at the end", [a, b], [b, convert], replaced],
  ["a step that joins a deployed entry", [a], [Migration.all([a, b])], replaced],
  ["a rewritten entry with the stored name", [a], [named("set a", convert)], accepted],
  ["steps in place of a migrateFrom", [whole, b], [Migration.all([a]), b], accepted],
  ["a convert in place of a migrateFrom", [whole, b], [convert, b, a], accepted],
  ["the rollback of such a replacement", [Migration.all([a]), b], [whole, b], accepted],
  ["an empty placeholder", [a, b], [Migration.all([]), b], accepted],
  ["the corrected order", [b, a], [a, b], accepted]
])("judges %s", async (_, deployed, next, expected) => {
  assert.match(await errorOf(load(next, JSON.parse(await snapshotOf(deployed)))), expected)
})

it("accepts a state of 0.10.0, which has no names", async () => {
  assert.deepEqual((await load([a, b], atVersion(2, { a: 5, b: 5 }))).json, { a: 5, b: 1 })
})

it.each([`["set a"`, "[1]", "null", "[]", `["set a","set b"]`])("reports the damaged list %s", async (list) => {
  const error = await errorOf(load([a, b], { "effect-raft/state": 2, [`value after ${list}`]: initial }))
  assert.include(error, "its list of migrations is damaged")
  assert.include(error, list)
})
