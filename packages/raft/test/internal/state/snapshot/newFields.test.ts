/** Restores a snapshot with a version that has other state fields, with and without a migration. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Schema, Stream } from "effect"
import { Replicated } from "effect-raft"

type State = readonly [schema: Schema.Codec<unknown, unknown>, initial: unknown, Replicated.EarlierState<unknown>?]

const machineOf = ([state, initial, migration]: State) =>
  Replicated.Service()("app/Shop", { state, commands: {}, queries: {} })
    .toLayer(initial, {}, { migrations: migration && [migration] }).machine

/** Returns the JSON of the restored state, or undefined if the snapshot is rejected. */
const restore = Effect.fnUntraced(function*(before: State, after: State) {
  const [old, next] = [yield* machineOf(before), yield* machineOf(after)]
  if (Exit.isFailure(yield* Effect.exit(next.restore(yield* old.snapshot)))) return undefined
  return yield* Stream.mkString(Stream.decodeText(yield* next.snapshot))
})

const [total, list] = [Schema.Int, Schema.Array(Schema.Int)]
const small: State = [Schema.Struct({ total }), { total: 7 }]
const large: State = [Schema.Struct({ total, list }), { total: 7, list: [1] }]
class Shop extends Schema.Class<Shop>("Shop")({ total, count: Schema.BigInt }) {}

const cases: Record<string, readonly [State, State, string | undefined]> = {
  "a small field": [small, [Schema.Struct({ total, count: total }), { total: 0, count: 2 }], `{"total":7,"count":2}`],
  "a large field": [small, [large[0], { total: 0, list: [3] }], `{"total":7,"list":[3]}`],
  "a field beside a large one": [
    large,
    [Schema.Struct({ total, list, count: total }), { total: 0, list: [], count: 2 }],
    `{"total":7,"count":2,"list":[1]}`
  ],
  "a field of a class": [small, [Shop, new Shop({ total: 0, count: 2n })], `{"total":7,"count":"2"}`],
  "an optional field stays absent": [
    small,
    [Schema.Struct({ total, count: Schema.optionalKey(total) }), { total: 0, count: 2 }],
    `{"total":7}`
  ],
  "a rename is rejected": [small, [Schema.Struct({ sum: total }), { sum: 0 }], undefined],
  "a rename beside a large field is rejected": [
    large,
    [Schema.Struct({ sum: total, list }), { sum: 0, list: [] }],
    undefined
  ]
}

it.effect.each(Object.entries(cases))(
  "%s",
  ([, [before, after, expected]]) =>
    Effect.map(restore(before, after), (json) => {
      assert.deepStrictEqual(json && JSON.parse(json), expected && JSON.parse(expected))
    })
)

describe("a later migration, with a snapshot that predates the field `limit`", () => {
  const [Previous, Cents] = [Schema.Struct({ total, limit: total }), Schema.Struct({ cents: total, limit: total })]

  it.effect("gets the initial value of a field that it leaves as it is", () =>
    Effect.gen(function*() {
      const migration = Replicated.migrateFrom(Previous, ({ limit, total }) => ({ cents: 100 * total, limit }))
      const json = yield* restore(small, [Cents, { cents: 0, limit: 5 }, migration])
      assert.deepStrictEqual(JSON.parse(json ?? "{}").value, { cents: 700, limit: 5 })
    }))

  const Defaulted = Schema.Struct({ total, limit: total.pipe(Schema.withDecodingDefaultKey(Effect.succeed(5))) })
  const toCents = ({ limit, total }: typeof Previous.Type) => ({ cents: 100 * total, limit: 100 * limit })
  const dropping = ({ total }: typeof Previous.Type) => ({ total })

  it.effect.each([
    {
      edit: "converts",
      schema: Cents,
      initial: { cents: 0, limit: 500 },
      migrate: toCents,
      state: { cents: 700, limit: 500 }
    },
    { edit: "removes", schema: small[0], initial: { total: 0 }, migrate: dropping, state: { total: 7 } }
  ])(
    "names a remedy that works if it $edit the field",
    ({ initial, migrate, schema, state }) =>
      Effect.gen(function*() {
        const migrationFrom = (from: Schema.Codec<typeof Previous.Type, unknown>): State => [
          schema,
          initial,
          Replicated.migrateFrom(from, (old): unknown => migrate(old))
        ]
        const [old, next] = [yield* machineOf(small), yield* machineOf(migrationFrom(Previous))]
        assert.match(
          String(yield* Effect.exit(next.restore(yield* old.snapshot))),
          /lacks limit.*withDecodingDefaultKey/
        )
        assert.deepStrictEqual(JSON.parse((yield* restore(small, migrationFrom(Defaulted))) ?? "{}").value, state)
      })
  )
})
