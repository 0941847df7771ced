/** Tests that `ReleaseTest` reaches commands that depend on earlier ones, and reports those that it does not reach. */
import * as ReleaseTest from "@effect-raft/testing/ReleaseTest"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Logger, Option, Result, Schema } from "effect"
import { Locks, Replicated } from "effect-raft"
import { isComplete } from "../../../test/fixtures/completeRun.ts"

const { Array: List, Int, Record, String: Text, Struct } = Schema

type Codec = Schema.Codec<unknown, unknown>

/** How callers learn and name an order. By default, `Place` returns a string, and the payloads have it in `order`. */
interface Naming {
  readonly reply?: readonly [Codec, (index: number) => unknown]
  readonly query?: readonly [Codec, (indexes: ReadonlyArray<number>) => unknown]
  readonly payload?: readonly [Codec, (index: number) => unknown]
  /** Whether a command for an unknown order succeeds without an effect. */
  readonly isLenient?: boolean
  readonly queryError?: Codec
}

const nameOf = (index: number) => `order-${index * 7919}`
const numberOf = (index: number) => 1_000_000_007 + index * 7919
const uuidOf = (index: number) => `00000000-0000-4000-8000-${String(index * 7919).padStart(12, "0")}`
const stages = ["Pay", "Ship", "Refund"]

const State = Struct({ orders: List(Struct({ index: Int, stage: Int })), revenue: Int })
type State = typeof State.Type

/**
 * A shop whose orders pass through `stages`, unless they are cancelled. The stage `edited` books another amount. The
 * state holds only the log index of an order, not its ID.
 */
const shop = (
  { isLenient = false, payload = [Struct({ order: Text }), (index) => ({ order: nameOf(index) })], ...naming }: Naming,
  edited?: string
) => {
  const { query = [Schema.Null, () => null], reply = [Text, nameOf] } = naming
  const encode = Schema.encodeUnknownSync(Schema.fromJsonString(Schema.toCodecJson(payload[0])))
  const find = ({ orders }: State, sent: unknown) =>
    orders.find(({ index }) => encode(payload[1](index)) === encode(sent))
  const refuse = (state: State) => isLenient ? [state, undefined] as const : Result.fail("no such order")
  const advance = (stage: number) => (state: State, sent: unknown) => {
    const order = find(state, sent)
    if (order?.stage !== stage) return refuse(state)
    const orders = state.orders.map((each) => each === order ? { ...each, stage: stage + 1 } : each)
    return [{ orders, revenue: state.revenue + (stages[stage] === edited ? 2 : 1) }, undefined] as const
  }
  const onOrder = Replicated.command({ payload: payload[0], error: Text })
  return Replicated.Service()("app/Orders", {
    state: State,
    commands: {
      Place: Replicated.command({ payload: { cents: Int }, success: reply[0] }),
      Pay: onOrder,
      Ship: onOrder,
      Refund: onOrder,
      Cancel: onOrder
    },
    queries: {
      Open: { ...Replicated.query({ success: query[0] }), ...naming.queryError && { error: naming.queryError } }
    }
  }).toLayer(
    { orders: [], revenue: 0 },
    {
      Place: (state, _, { index }) => [{ ...state, orders: [...state.orders, { index, stage: 0 }] }, reply[1](index)],
      Pay: advance(0),
      Ship: advance(1),
      Refund: advance(2),
      Cancel: (state, sent) => {
        const order = find(state, sent)
        if (order === undefined) {
          return refuse(state)
        }
        return [{ ...state, orders: state.orders.filter((each) => each !== order) }, undefined]
      },
      Open: ({ orders }) => query[1](orders.map(({ index }) => index))
    }
  )
}

/** Returns the exit of a test as text, with its log messages. */
const observe = Effect.fnUntraced(function*<A>(test: Effect.Effect<A>) {
  const lines: Array<string> = []
  const logger = Logger.make(({ logLevel, message }) => void lines.push(`${logLevel} ${message}`))
  const exit = yield* Effect.exit(Effect.provide(test, Logger.layer([logger])))
  return { outcome: Exit.isSuccess(exit) ? "passes" : String(exit), log: lines.join("\n") }
})

const outcomeOf = (...parameters: Parameters<typeof ReleaseTest.check>) =>
  Effect.map(observe(ReleaseTest.check(...parameters)), ({ outcome }) => outcome)

const Uuid = Text.check(Schema.isUUID()).pipe(Schema.brand("OrderId"))

const namings: Readonly<Record<string, Naming>> = {
  "a string": {},
  "a number": { reply: [Int, numberOf], payload: [Struct({ id: Int }), (index) => ({ id: numberOf(index) })] },
  "a branded UUID": { reply: [Uuid, uuidOf], payload: [Uuid, uuidOf] },
  "a bigint": {
    reply: [Schema.BigInt, (index) => BigInt(numberOf(index))],
    payload: [Struct({ id: Schema.BigInt }), (index) => ({ id: BigInt(numberOf(index)) })]
  },
  "nested in the reply": {
    reply: [
      Schema.Option(Struct({ note: Text, lines: List(Struct({ id: Text, cents: Int })) })),
      (index) => Option.some({ note: "thanks", lines: [{ id: nameOf(index), cents: 5 }] })
    ]
  },
  "nested in the payload": {
    payload: [
      Struct({ target: Schema.Option(Struct({ orders: List(Text) })) }),
      (index) => ({ target: Option.some({ orders: [nameOf(index)] }) })
    ]
  },
  "the key of a record": {
    reply: [Record(Text, Schema.Null), (index) => ({ [nameOf(index)]: null })],
    payload: [Record(Text, Schema.Null), (index) => ({ [nameOf(index)]: null })]
  },
  "two values that belong together": {
    reply: [Struct({ id: Text, secret: Uuid }), (index) => ({ id: nameOf(index), secret: uuidOf(index) })],
    payload: [Struct({ order: Text, token: Text }), (index) => ({ order: nameOf(index), token: uuidOf(index) })]
  },
  "returned only by a query": { reply: [Schema.Null, () => null], query: [List(Text), (all) => all.map(nameOf)] },
  "returned only in a query's successful Result": {
    reply: [Schema.Null, () => null],
    query: [List(Text), (all) => Result.succeed(all.map(nameOf))],
    queryError: Schema.Null
  },
  "returned only in a query's error": {
    reply: [Schema.Null, () => null],
    query: [Schema.Null, (all) => Result.fail(all.map(nameOf))],
    queryError: List(Text)
  },
  "stored, but never returned": {
    reply: [Schema.Null, () => null],
    payload: [Struct({ at: Int }), (at) => ({ at })]
  },
  "ignored if unknown": { isLenient: true }
}

describe("a command that takes a generated ID", () => {
  it.effect.each(Object.entries(namings))(
    "is compared at the end of a chain if the ID is %s",
    ([, naming]) =>
      Effect.gen(function*() {
        // A check that passes runs all of its rounds, so the sample has fewer.
        const options = { requireSuccess: true, ...isComplete ? {} : { rounds: 2 } }
        assert.strictEqual(yield* outcomeOf(shop(naming), shop(naming), options), "passes")
        assert.include(yield* outcomeOf(shop(naming), shop(naming, "Refund")), "`version: 2` on Refund")
      })
  )

  it.effect("is shown with only the commands that it needs", () =>
    Effect.map(
      outcomeOf(shop({}), shop({}, "Ship")),
      (outcome) =>
        assert.match(outcome, /after\n\n {2}Place .*\n {2}Pay \{"order":("order-\d+")\}\n {2}Ship .*\1\}\n\n/)
    ))

  it.effect("prevents a rollback if it was edited", () =>
    Effect.gen(function*() {
      assert.deepStrictEqual(yield* ReleaseTest.rollback(shop({}), shop({})), { isPossible: true })
      assert.isFalse((yield* ReleaseTest.rollback(shop({}), shop({}, "Refund"))).isPossible)
    }))

  it.effect("is compared in a later service", () =>
    Effect.map(
      outcomeOf([Locks.layer, shop({})], [Locks.layer, shop({}, "Refund")], { rounds: 1 }),
      (outcome) => assert.include(outcome, "app/Orders: Set `version: 2` on Refund")
    ))

  it.effect("gets the ID in a given payload, and keeps the other fields", () => {
    const naming: Naming = {
      payload: [Struct({ order: Text, pin: Text }), (index) => ({ order: nameOf(index), pin: "sesame" })]
    }
    const payloads = { Pay: [{ order: "any", pin: "sesame" }] }
    return Effect.map(
      outcomeOf(shop(naming), shop(naming, "Pay"), { payloads, rounds: 1 }),
      (outcome) => assert.include(outcome, "`version: 2` on Pay")
    )
  })
})

it.effect("a command is compared if it needs several values of an earlier payload", () => {
  const Account = Struct({ tenant: Uuid, user: Text.check(Schema.isMinLength(8)), pin: Int })
  const keyOf = ({ pin, tenant, user }: typeof Account.Type) => `${tenant} ${user} ${pin}`
  const accounts = (bonus: number) =>
    Replicated.Service()("app/Accounts", {
      state: Struct({ keys: List(Text), points: Int }),
      commands: {
        Register: Replicated.command({ payload: Account }),
        Login: Replicated.command({ payload: Account, error: Text })
      },
      queries: {}
    }).toLayer(
      { keys: [], points: 0 },
      {
        Register: (state, account) => [{ ...state, keys: [...state.keys, keyOf(account)] }, undefined],
        Login: (state, account) =>
          state.keys.includes(keyOf(account))
            ? [{ ...state, points: state.points + bonus }, undefined]
            : Result.fail("no")
      }
    )
  return Effect.map(outcomeOf(accounts(1), accounts(2)), (outcome) => assert.include(outcome, "`version: 2` on Login"))
})

it.effect("given payloads do not take values that callers never send from the state", () => {
  const tank = (litres: Schema.Codec<number>) =>
    Replicated.Service()("app/Tank", {
      state: Int,
      commands: {
        Fill: Replicated.command({ success: Int }),
        Drain: Replicated.command({ payload: { litres }, error: Text })
      },
      queries: {}
    }).toLayer(0, {
      Fill: () => [500, 500],
      Drain: (level, { litres }) => litres === level ? [0, undefined] : Result.fail("not empty")
    })
  return Effect.map(
    outcomeOf(tank(Int), tank(Int.check(Schema.isLessThan(100))), { payloads: { Drain: [{ litres: 5 }] } }),
    (outcome) => assert.strictEqual(outcome, "passes")
  )
})

describe("a command that needs a value which is neither returned nor stored", () => {
  const secret = (isLenient = false) =>
    shop({ isLenient, payload: [Struct({ order: Text }), (index) => ({ order: `secret-${index}` })] })
  const options = { rounds: 1, payloads: { Ship: [], Refund: [], Cancel: [] } }
  const advice = /Pay never succeeded[^]*\{ payloads: \{ "Pay": \[\.\.\.\] \} \}/

  for (const [name, test] of Object.entries({ check: ReleaseTest.check, rollback: ReleaseTest.rollback })) {
    it.effect(`passes ${name} with the counts and a warning`, () =>
      Effect.gen(function*() {
        const { log, outcome } = yield* observe<unknown>(
          test([secret(), Locks.layer], [secret(), Locks.layer], options)
        )
        assert.strictEqual(outcome, "passes")
        assert.match(log, /^Info [^]*Place: succeeded (\d+) of \1 times[^]*Pay: succeeded 0 of [1-9]\d* times/)
        assert.match(log, /\nWarn /)
        assert.match(log, advice)
        assert.notMatch(log, /Ship|Locks/)
      }))

    it.effect(`fails ${name} with \`requireSuccess\``, () =>
      Effect.map(
        observe<unknown>(test(secret(), secret(), { ...options, requireSuccess: true })),
        ({ outcome }) => assert.match(outcome, advice)
      ))
  }

  it.effect("is reported if it succeeds without an effect", () =>
    Effect.map(
      observe(ReleaseTest.check(secret(true), secret(true), options)),
      ({ log }) => assert.include(log, "Pay never changed the state")
    ))
})
