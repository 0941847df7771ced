/** Tests states with errors, bigint tags and empty structs, before and after `exact-values` is enabled. */
import { assert, it } from "@effect/vitest"
import { Effect, Logger, Schema, SchemaTransformation, Stream } from "effect"
import * as Replicated from "effect-raft/Replicated"
import type { StateMachine } from "effect-raft/StateMachine"
import * as Logs from "../../../../../../test/fixtures/Logs.ts"
import * as Codecs from "../../../../src/internal/service/format/codecs.ts"

type Codec = Schema.Codec<unknown, unknown>
type Machine = StateMachine["Service"]

const { Int, Literal, Struct } = Schema

class Failed extends Schema.TaggedError<Failed>()("Failed", {
  message: Schema.optional(Schema.String),
  cause: Schema.optionalKey(Schema.String)
}) {}

const Tagged = Schema.Union([Struct({ tag: Literal(1n) }), Struct({ tag: Literal("1") })])
const deep: unknown = JSON.parse(`${"[".repeat(1001)}${"]".repeat(1001)}`)

/** Each version lacks the capabilities that match its pattern. */
const versions = { legacy: /effect-raft/, previous: /exact-values|sealed/, current: /^-|sealed/ }
type Version = keyof typeof versions

const enable = ({ abilities = [], agree }: Machine, version: Version) =>
  agree?.(abilities.filter((name) => !versions[version].test(name))) ?? Effect.void

const hashOf = ({ keep }: Machine) => [...keep?.()?.bytes() ?? assert.fail()].join("")

const Other = Replicated.Service()("test/Other", { state: Int, commands: {}, queries: {} })

/** Starts two services. The second service's command appends `added` to its state. */
const start = Effect.fnUntraced(function*(
  schema: Codec,
  initial: ReadonlyArray<unknown>,
  added: ReadonlyArray<unknown>,
  version: Version
) {
  const List = Replicated.Service()("test/List", {
    state: Schema.Array(schema),
    commands: { Add: Replicated.command({}) },
    queries: {}
  })
  const list = List.toLayer(initial, { Add: (state) => [[...state, ...added], undefined] })
  const { machine } = Replicated.describe([Other.toLayer(0, {}), list])
  const live = yield* machine
  yield* enable(live, version)
  const payload = new TextEncoder().encode(`["test/List/Add",{}]`)
  const add = live.apply([{ position: { term: 1, index: 1 }, payload }]).pipe(
    Effect.map(([reply]) => reply === undefined),
    Effect.provide(Logger.layer([]))
  )
  /** Asserts that a restored machine has the same hash, and returns its snapshot. */
  const restart = Effect.fnUntraced(function*(enabled: Version) {
    const restored = yield* machine
    yield* restored.restore(yield* live.snapshot)
    yield* enable(restored, enabled)
    assert.strictEqual(hashOf(restored), hashOf(live))
    return yield* Stream.mkString(Stream.decodeText(yield* restored.snapshot))
  })
  return { add, live, machine, restart }
})

for (const version of ["legacy", "previous", "current"] as const) {
  it.effect(`an error beside an invalid field survives a restart and an upgrade from the ${version} rule`, () =>
    Effect.gen(function*() {
      const added = [{ error: new Failed({ message: "a", cause: "b" }), count: 0.5 }]
      for (const error of [Failed, Struct(Failed.fields)]) {
        const { add, live, restart } = yield* start(Struct({ error, count: Int }), [], added, version)
        assert.isTrue(yield* add)
        assert.include(yield* restart(version), `"message":"a","cause":"b"`)
        yield* enable(live, "current")
        assert.include(yield* restart("current"), `"message":"a","cause":"b"`)
      }
    }))

  it.effect(`values of an initial state round-trip after an upgrade from the ${version} rule`, () =>
    Effect.gen(function*() {
      for (const [schema, value] of [[Failed, new Failed({})], [Tagged, { tag: "1" }]] as const) {
        for (const changesFirst of [false, true]) {
          const { add, live, restart } = yield* start(Schema.NullOr(schema), [value], [null], version)
          if (changesFirst) yield* add
          yield* enable(live, "current")
          yield* restart("current")
          assert.isTrue(yield* add)
          yield* restart("current")
        }
      }
    }))
}

class User extends Schema.Class<User>("User")({ id: Schema.String, name: Schema.optionalKey(Schema.String) }) {
  readonly key = this.id.toUpperCase()
}
const Contact = Schema.Union([Struct({ email: Int }), Struct({ email: Int, phone: Int })])
const Row = Struct({ user: User, contact: Contact, tagged: Tagged })
const row = { user: new User({ id: "a" }), contact: { email: 1, phone: 2 }, tagged: { tag: 1n } }

it.effect("a union beside a derived property keeps its fields in an upgrade and in the snapshot for a rollback", () =>
  Effect.gen(function*() {
    for (const tag of [1n, "1"]) {
      const { add, live, restart } = yield* start(Row, [], [{ ...row, tagged: { tag } }], "previous")
      assert.isTrue(yield* add)
      for (const version of ["current", "legacy"] as const) {
        yield* enable(live, version)
        const lines: Array<string> = []
        const text = yield* Effect.provide(restart(version), Logs.into(lines))
        assert.include(text, "phone")
        assert.strictEqual(lines.join().includes("will be lost when"), version === "legacy")
      }
    }
  }))

it.effect("a restored member equals a running member after any two changes of the rule", () =>
  Effect.gen(function*() {
    const all = ["legacy", "previous", "current"] as const
    const failed = { error: new Failed({ message: "a" }), count: 0.5 }
    const errors = [Failed, Struct(Failed.fields)].map((error) => [Struct({ error, count: Int }), failed] as const)
    for (const [schema, value] of [[Row, row] as const, ...errors]) {
      for (const path of all.flatMap((a) => all.flatMap((b) => all.map((c) => [a, b, c] as const)))) {
        const { add, live, machine } = yield* start(schema, [], [value], path[0])
        assert.isTrue(yield* add)
        const restored = yield* machine
        yield* restored.restore(yield* live.snapshot)
        for (const version of path) {
          for (const member of [live, restored]) yield* enable(member, version)
          assert.strictEqual(hashOf(restored), hashOf(live), path.join())
        }
      }
    }
  }).pipe(Effect.provide(Logger.layer([]))))

it.effect("a migration result with an ambiguous tag equals its restored copy", () =>
  Effect.gen(function*() {
    const Tags = Replicated.Service()("test/Tags", { state: Tagged, commands: {}, queries: {} })
    const earlier = [Replicated.migrateFrom(Int, () => ({ tag: "1" as const }))]
    const { machine } = Replicated.describe([Tags.toLayer({ tag: 1n }, {}, { migrations: earlier })])
    for (const first of ["legacy", "previous", "current"] as const) {
      const [live, restored] = [yield* machine, yield* machine]
      yield* live.restore(Stream.encodeText(Stream.make("0")))
      for (const version of [first, "current"] as const) yield* enable(live, version)
      yield* restored.restore(yield* live.snapshot)
      yield* enable(restored, "current")
      assert.strictEqual(hashOf(restored), hashOf(live))
    }
  }).pipe(Effect.provide(Logger.layer([]))))

it.effect("an ambiguous tag or a deep value fails its command only once the capability is enabled", () =>
  Effect.gen(function*() {
    for (const [schema, value] of [[Tagged, { tag: "1" }], [Struct({}), { deep }]] as const) {
      assert.isTrue(yield* (yield* start(schema, [], [value], "previous")).add)
      assert.isFalse(yield* (yield* start(schema, [], [value], "current")).add)
    }
  }))

it("a deep payload under an empty struct is not logged, but a deep undeclared field is ignored", () => {
  const commands = { Put: { payload: Struct({ meta: Struct({}) }) } }
  const { acceptPayload, encodeCommand } = Codecs.make({ commands, state: Int })
  assert.throws(() => encodeCommand("Put", { meta: { deep } }), /levels deep/)
  assert.throws(() => acceptPayload("Put", { meta: { deep } }), /levels deep/)
  assert.strictEqual(encodeCommand("Put", { meta: {}, deep }), `["Put",{"meta":{}}]`)
})

it("an unchanged field is not encoded when a method has a variable of the same name", () => {
  let encoded = 0
  const count = (value: number) => {
    encoded++
    return value
  }
  const Counted = Int.pipe(
    Schema.decode(SchemaTransformation.transform({ decode: (value: number) => value, encode: count }))
  )
  class Cart extends Schema.Class<Cart>("Cart")({ total: Counted }) {
    capped() {
      let total = this.total
      total = Math.min(total, 9)
      return new Cart({ total })
    }
  }
  const [cart, { rules }] = [new Cart({ total: 1 }), Codecs.make({ commands: {}, state: Cart })]
  rules.normalized(cart, cart.capped(), { invalid: undefined })
  assert.strictEqual(encoded, 0)
})
