/** Tests that `ReleaseTest` tells declared edits of a command from undeclared ones. */
import * as ReleaseTest from "@effect-raft/testing/ReleaseTest"
import { assert, it } from "@effect/vitest"
import { Effect, Exit, Result, Schema } from "effect"
import { Replicated } from "effect-raft"

const { Int, Literals, optionalKey, Struct } = Schema

type Codec = Schema.Codec<unknown, unknown>
type Handler = (total: unknown) => readonly [unknown, unknown] | Result.Result<never, string>

const charge = (fee: number, reply: unknown = { fee: 1 }): Handler => (total) => [Number(total) + fee, reply]
const Euro = Struct({ currency: Literals(["EUR"]) })
const Any = Struct({ currency: Literals(["EUR", "USD"]) })

interface Edit {
  readonly version?: number
  readonly state?: Codec
  readonly payload?: Codec
  readonly success?: Codec
  readonly handler?: Handler
  readonly previous?: Handler | { readonly payload: Codec; readonly handler: Handler } | {
    readonly version: number
    readonly payload?: Codec
    readonly handler: Handler
  }
}

const shop = (
  { handler = charge(1), payload = Euro, previous, state = Int, success = Struct({ fee: Int }), version }: Edit
) =>
  Replicated.Service()("app/Shop", {
    state,
    commands: { Charge: Replicated.command({ version, payload, success, error: Schema.String }) },
    queries: {}
  }).toLayer(0, { Charge: handler }, { previous: { Charge: previous } })

const options = { rounds: 1 }
const declared = { version: 2, handler: charge(2, { fee: 2 }) }
const fixed = { ...declared, version: 3, previous: { version: 1, handler: charge(1) } }
const [declare, keep] = [
  "Set `version: 2` on Charge, and keep the deployed handler as `previous: { Charge: ",
  "Make the `previous` entry of Charge behave"
]
const Tipped = Struct({ ...Euro.fields, tip: Int })

it.effect.each<[string, Edit, string]>([
  ["another state", { handler: charge(2) }, declare],
  ["another reply", { handler: charge(1, { fee: 2 }) }, declare],
  ["a new required field", { payload: Tipped }, `${declare}{ payload, handler }`],
  ["another state and a new value", { handler: charge(2), payload: Any }, `${declare}{ payload, handler }`],
  ["a new value", { payload: Any }, declare],
  ["a previous handler with another state", { ...declared, previous: charge(2) }, keep],
  ["a previous handler with another reply", { ...declared, previous: charge(1, { fee: 2 }) }, keep],
  ["a previous handler with a new required field", { ...declared, payload: Tipped, previous: charge(1) }, keep],
  ["a previous handler with a new value", { ...declared, payload: Any, previous: charge(1) }, keep],
  ["a skipped version", { version: 3, previous: charge(1) }, "`previous: { Charge: { version: 1, handler } }`"],
  ["a named version with another state", { version: 3, previous: { version: 1, handler: charge(2) } }, keep]
])(
  "reports %s",
  ([, edit, remedy]) =>
    Effect.map(
      Effect.exit(ReleaseTest.check(shop({}), shop(edit), options)),
      (exit) => assert.include(String(exit), remedy)
    )
)

it.effect("reports another error, and suggests the next version", () => {
  const failing = (error: string) =>
    shop({ version: 2, handler: (total) => total === 1 ? Result.fail(error) : charge(1)(total) })
  return Effect.map(
    Effect.exit(ReleaseTest.check(failing("full"), failing("closed"), options)),
    (exit) => assert.match(String(exit), /the error "closed"[^]*the error "full"[^]*`version: 3`/)
  )
})

it.effect.each<[string, Edit]>([
  ["a new field in the reply", {
    success: Struct({ tax: optionalKey(Int), fee: Int }),
    handler: charge(1, { tax: 0, fee: 1 })
  }],
  ["a new version", declared],
  ["a new version with another payload", { ...declared, payload: Tipped }],
  ["a previous handler", { ...declared, previous: charge(1) }],
  ["a previous payload", { ...declared, payload: Any, previous: { payload: Euro, handler: charge(1) } }],
  ["the fix after a rollback", fixed],
  ["that fix with another payload", { ...fixed, payload: Any, previous: { ...fixed.previous, payload: Euro } }]
])("accepts %s, and its rollback", ([, edit]) =>
  Effect.gen(function*() {
    yield* ReleaseTest.check(shop({}), shop(edit), options)
    assert.deepStrictEqual(yield* ReleaseTest.rollback(shop({}), shop(edit), options), { isPossible: true })
  }))

it.effect("reports a previous version that the deployed code no longer has", () =>
  Effect.map(
    Effect.exit(ReleaseTest.check(shop(declared), shop(fixed), options)),
    (exit) => assert.match(String(exit), /is version 1, but version 2 is deployed.*{ Charge: handler }/)
  ))

it.effect.each<[string, Edit]>([
  ["the faulty version, which has the same previous one", { ...declared, previous: charge(1) }],
  ["the same version", { ...declared, version: 3 }]
])("accepts a named version after %s", ([, deployed]) => ReleaseTest.check(shop(deployed), shop(fixed), options))

it.effect("accepts the removal of the previous handler, with payloads by tag", () =>
  Effect.gen(function*() {
    const payloads = { Charge: [{ currency: "EUR" }] }
    for (const before of [shop({ ...declared, previous: charge(1) }), shop(declared)]) {
      assert.deepStrictEqual(
        yield* Effect.exit(ReleaseTest.check(before, shop(declared), { ...options, payloads })),
        Exit.void
      )
    }
  }))

it.effect("rejects a rollback if the new version stores a state that the old one cannot read", () => {
  const next = shop({ version: 2, state: Schema.NullOr(Int), handler: () => [null, { fee: 1 }] })
  return Effect.map(
    ReleaseTest.rollback(shop({}), next, options),
    (result) => assert.match(result.isPossible ? "" : result.reason, /the snapshot does not match/)
  )
})

it.effect.each([[Infinity, true], [1000, false]] as const)(
  "rolls back a new service that is due at %s",
  ([due, expected]) => {
    const timer = Replicated.Service()("app/Timer", { state: Int, commands: {}, queries: {} })
      .toLayer(0, {}, { due: (count) => count === 0 ? due : Infinity, onDue: () => 1 })
    return Effect.map(
      ReleaseTest.rollback(shop({}), [timer, shop({})], options),
      ({ isPossible }) => assert.strictEqual(isPossible, expected)
    )
  }
)
