import { assert, describe, it } from "@effect/vitest"
import { Effect, Redacted, Result, Schema } from "effect"
import { Migration, Replicated, Table } from "effect-raft"
import { blamed, boom, call, enable, found, type Layer, rehearse } from "../fixtures/RehearsedLog.ts"

const same = (n: number) => n
const order = { id: Schema.Int, price: Schema.Int }
const deployed = {
  id: "app/Shop",
  price: same,
  sum: same,
  reply: same,
  fee: same,
  deadline: same,
  index: (_price: number, id: number) => id,
  max: 1000,
  total: 0,
  version: 1,
  dueVersion: 1,
  hasPrevious: false
}

const shop = (edits: Partial<typeof deployed> & { readonly toDates?: () => never } = {}): Layer => {
  const { deadline, dueVersion, fee, hasPrevious, id, index, max, price, reply, sum, toDates, total, version } = {
    ...deployed,
    ...edits
  }
  class Order extends Schema.Class<Order>("Order")({ price: Schema.Int.check(Schema.isLessThan(max)) }) {}
  const Orders = Table.schema(Schema.Int, Order, {
    indexes: { by: (row, key) => [index(row.price, key)] },
    unique: ["by"]
  })
  const State = Schema.Struct({ orders: Orders, total: Schema.Int, at: Schema.Int })
  type State = typeof State.Type
  class Shop extends Replicated.Service<Shop>()(id, {
    state: State,
    commands: {
      Order: Replicated.command({ payload: order, version }),
      Sum: Replicated.command({ success: Schema.Int, payload: {} })
    },
    queries: {}
  }) {}
  const place = (priceOf: typeof same) => (state: State, payload: { readonly id: number; readonly price: number }) =>
    [
      {
        ...state,
        orders: Result.getOrThrow(Table.trySet(state.orders, payload.id, new Order({ price: priceOf(payload.price) })))
      },
      undefined
    ] as const
  const timed = (feeOf: typeof same) => ({
    due: (state: State) => deadline(state.at),
    onDue: (state: State, now: number) => ({ ...state, total: state.total + feeOf(1), at: now + 10 })
  })
  return Shop.toLayer(
    { orders: Table.empty(Orders), total, at: 10 },
    {
      Order: place(price),
      Sum: (state) => {
        const all = [...state.orders].reduce((rest, [, row]) => rest + row.price, state.total)
        return [{ ...state, total: sum(all) }, reply(all)]
      }
    },
    {
      ...timed(fee),
      dueVersion,
      ...hasPrevious && { previous: { Order: place(same) }, previousDue: timed(same) },
      ...toDates && { time: "date" as const, toDates }
    }
  )
}

const orders = [call("Order", { id: 1, price: 5 }), call("Sum"), call("Order", { id: 2, price: 7 })]
const log = [enable("app/Shop+due"), ...orders, { ...call("Sum"), time: 20 }, call("Sum")]
const more = (n: number) => n + 1

describe("handlers", () => {
  it.effect("reports no problem for unchanged code", () =>
    Effect.map(rehearse(shop(), shop(), log), (report) => {
      assert.deepStrictEqual([report.problems, report.unchecked, report.rollback], [[], [], { isPossible: true }])
      assert.deepStrictEqual(report.compared.map(({ calls }) => calls), [2, 3, 1])
    }))

  it.effect.each([
    { edits: { price: more }, handlers: ["Order"] },
    { edits: { price: () => boom() }, handlers: ["Order"] },
    { edits: { fee: more }, handlers: ["onDue"] },
    { edits: { deadline: (at: number) => at + 20 }, handlers: ["onDue"] },
    { edits: { reply: more }, handlers: ["Sum"] },
    { edits: { price: more, sum: more }, handlers: ["Order", "Sum"] }
  ])(
    "blames only the edited $handlers",
    ({ edits, handlers }) =>
      Effect.map(rehearse(shop(), shop(edits), log), (report) => {
        assert.deepStrictEqual(blamed(report), handlers.map((name) => `app/Shop.${name}`))
      })
  )

  it.effect("compares a deadline that only the new version finds due", () =>
    Effect.gen(function*() {
      const report = yield* rehearse(shop(), shop({ deadline: (at) => at - 6 }), [log[0]!, { time: 5 }, ...orders])
      assert.deepStrictEqual(blamed(report), ["app/Shop.onDue"])
    }))

  it.effect.each([true, false])(
    "passes declared edits, and finds a later one (previous: %s)",
    (hasPrevious) =>
      Effect.gen(function*() {
        const declared = { price: more, fee: more, version: 2, dueVersion: 2, hasPrevious }
        const report = yield* rehearse(shop(), shop(declared), log)
        assert.deepStrictEqual([report.problems, report.unchecked.length], [[], hasPrevious ? 0 : 2])
        assert.deepStrictEqual(found(yield* rehearse(shop(), shop({ ...declared, sum: more }), log)), [
          "UndeclaredEdit 3"
        ])
      })
  )

  it.effect.each([
    { version: 2, price: () => boom() },
    { dueVersion: 2, fee: () => boom() },
    { toDates: () => boom() }
  ])("reports new code that throws: %o", (edits) =>
    Effect.map(rehearse(shop(), shop(edits), log), ({ problems }) => {
      assert.deepStrictEqual(problems.map(({ kind }) => kind), ["NewVersionFails"])
      assert.include(problems[0]?.example, "boom")
    }))

  it.effect("skips and names the calls of an earlier release", () =>
    Effect.map(rehearse(shop({ version: 2, dueVersion: 2 }), shop({ version: 2, dueVersion: 2 }), log), (report) => {
      assert.deepStrictEqual(report.problems, [])
      assert.match(report.unchecked.join(), /2 calls of Order .*dueVersion.*never calls app\/Shop.Order@2/)
    }))

  it.effect("does not blame a new version for a state that skipped calls have left incomplete", () =>
    Effect.gen(function*() {
      const calls = [...log, call("Order@2", { id: 3, price: 1 })]
      const report = yield* rehearse(shop({ version: 2 }), shop({ version: 3, price: () => boom() }), calls)
      assert.deepStrictEqual(report.problems, [])
      assert.include(report.unchecked.join(), "1 call of app/Shop.Order@3 threw")
    }))

  it.effect("does not advise a version that was rolled back", () =>
    Effect.map(rehearse(shop(), shop({ price: more }), [...log, call("Order@2")]), ({ problems, unchecked }) => {
      assert.match(problems[0]?.advice ?? "", /`version: 3`.*version: 1, handler/)
      assert.include(unchecked.join(), "Order@2, which is newer than the deployed version")
    }))

  it.effect.each([
    { edits: { version: 2 }, problems: ["VersionReused 1"] },
    { edits: { version: 3, hasPrevious: true, dueVersion: 2 }, problems: ["VersionReused 1"] },
    { edits: { version: 3 }, problems: [] }
  ])(
    "reports a version that was rolled back, and is declared again: $edits",
    ({ edits, problems }) =>
      Effect.map(rehearse(shop(), shop(edits), [...log, call("Order@2")]), (report) => {
        assert.deepStrictEqual(found(report), problems)
        for (const { advice } of report.problems) assert.match(advice, /`version: 3`.*version: 1, handler/)
      })
  )

  it.effect("names a forgotten previous handler", () =>
    Effect.map(rehearse(shop(), shop({ version: 2, dueVersion: 2 }), log), ({ unchecked }) => {
      assert.match(unchecked.join(), /Order .*`previous: { Order: handler }`.*onDue .*`previousDue`/)
    }))

  it.effect("reports another initial state once", () =>
    Effect.map(
      rehearse(shop(), shop({ total: 1 }), log),
      (report) => assert.deepStrictEqual(found(report), ["StartDiffers 1"])
    ))

  it.effect("fails on the data of another service, and reports a service that is gone", () =>
    Effect.gen(function*() {
      const other = shop({ id: "app/Other" })
      assert.include((yield* Effect.flip(rehearse(other, other, log))).message, "app/Shop")
      assert.deepStrictEqual(found(yield* rehearse(shop(), other, log)), ["Incompatible 1"])
    }))
})

describe("stored rows", () => {
  const state = { orders: [[1, { price: 5 }], [2, { price: 7 }], [3, { price: 7 }]], total: 0, at: 10 }
  const index = (price: number, id: number) => price > 5 ? boom() : id
  it.effect.each([
    { edits: { max: 6 }, problem: "InvalidRows 2" },
    { edits: { index: same }, problem: "Duplicates 1" },
    { edits: { index }, problem: "IndexThrows 2" }
  ])(
    "reports $problem with a key",
    ({ edits, problem }) =>
      Effect.map(rehearse(shop(), shop(edits), [], state), (report) => {
        assert.deepStrictEqual(found(report), [problem])
        assert.match(report.problems[0]?.example ?? "", /keys? 2/)
      })
  )

  it.effect("blames the index for a logged row, and not the handler", () =>
    Effect.map(
      rehearse(shop(), shop({ index }), log),
      (report) => assert.deepStrictEqual(found(report), ["IndexThrows 1"])
    ))

  it.effect("accepts invalid rows that the deployed version has too", () =>
    Effect.map(
      rehearse(shop({ max: 6 }), shop({ max: 6 }), [], state),
      (report) => assert.deepStrictEqual(found(report), [])
    ))
})

describe("migrations", () => {
  const State = Schema.Struct({ orders: Schema.Array(Schema.Struct(order)), sums: Schema.Int })
  type State = typeof State.Type
  const release = (
    migrations: ReadonlyArray<Replicated.EarlierState<State>>,
    factor = 1,
    step = 1,
    version = 1
  ): Layer => {
    class Shop extends Replicated.Service<Shop>()("app/Shop", {
      state: State,
      commands: { Order: Replicated.command({ payload: order, version }), Sum: Replicated.command({ payload: {} }) },
      queries: {}
    }) {}
    return Shop.toLayer(
      { orders: [], sums: 0 },
      {
        Order: (state, { id, price }) => [
          { ...state, orders: [...state.orders, { id, price: price * factor }] },
          undefined
        ],
        Sum: (state) => [{ ...state, sums: state.sums + step }, undefined]
      },
      { migrations }
    )
  }
  const set = (convert: typeof same) =>
    Migration.set("orders.price", Schema.Int, { row: { price: Schema.Int } }, ({ price }) => convert(price))
  const toCents = set((price) => price * 100)
  const whole = Replicated.migrateFrom(State, (state): State => ({
    ...state,
    orders: state.orders.map(({ id, price }) => ({ id, price: price * 100 }))
  }))
  const stored = { orders: [{ id: 0, price: 3 }], sums: 0 }
  const deploy = (after: Layer, before = release([])) => rehearse(before, after, [enable(), ...orders], stored)

  it.effect.each([toCents, whole])(
    "passes a correct migration, and finds an edit beside it (%#)",
    (migration) =>
      Effect.gen(function*() {
        const next = release([migration], 100)
        const report = yield* deploy(next)
        assert.deepStrictEqual([report.problems, report.rollback.isPossible], [[], false])
        assert.deepStrictEqual(found(yield* deploy(next, next)), [])
        assert.deepStrictEqual(found(yield* deploy(release([migration], 7, 1, 2))), [])
        assert.deepStrictEqual(blamed(yield* deploy(release([migration], 100, 2))), ["app/Shop.Sum"])
        assert.deepStrictEqual(found(yield* deploy(release([migration], 1, 2))), [
          "MigrationDisagrees 2",
          "UndeclaredEdit 1"
        ])
      })
  )

  const resum = Migration.set("sums", Schema.Int, { row: { sums: Schema.Int } }, ({ sums }) => sums)
  const again = Migration.all([set(same)], { name: "again" })
  it.effect.each([
    { steps: [resum, toCents], first: "MigrationChanged 1" },
    { steps: [again, toCents], first: "MigrationChanged 1" },
    { steps: [], first: "MigrationChanged 1" },
    { steps: [toCents, again], first: undefined }
  ])(
    "compares the deployed entries: $first (%#)",
    ({ first, steps }) =>
      Effect.map(deploy(release(steps, 100), release([toCents], 100)), (report) => {
        assert.strictEqual(found(report)[0], first)
        assert.notInclude(found(report), "RestoreFails 1")
      })
  )

  it.effect("first asks for a name for a new step with the path of a deployed one", () =>
    Effect.map(deploy(release([toCents, set(same)], 100), release([toCents], 100)), (report) => {
      assert.deepStrictEqual(found(report), [])
      assert.match(report.unchecked[0] ?? "", /^Entries 1 and 2 .* Wrap entry 2 in/)
    }))

  it.effect("suspects a new step before a handler whose results differ", () =>
    Effect.map(deploy(release([toCents], 100, 2)), ({ problems: [problem] }) => {
      assert.match(problem?.advice ?? "", /^First check Migration.set\("orders.price".*`version: 2` on Sum/)
    }))

  it.effect("names the step, the row and the handler that disagree", () =>
    Effect.map(deploy(release([toCents])), ({ problems: [problem] }) => {
      assert.include(problem?.summary, `Migration.set("orders.price"`)
      assert.match(problem?.example ?? "", /key 1: 500 becomes 5 .*app\/Shop.Order/)
    }))

  it.effect.each([3, 7])(
    "names a step that fails for the price %i",
    (bad) =>
      Effect.map(deploy(release([set((price) => price === bad ? boom() : price)])), (report) => {
        assert.deepStrictEqual(found(report), ["RestoreFails 1"])
        assert.match(report.problems[0]?.example ?? "", /orders.price.*row.*boom/)
      })
  )
})

it.effect.each([(text: string) => `${text}!`, (text: string) => boom(`\u009b${text}`)])(
  "hides secrets and control characters (%#)",
  (edit) => {
    const fields = { token: Schema.RedactedFromValue(Schema.String) }
    class Shop extends Replicated.Service<Shop>()("app/Shop", {
      state: Schema.Struct(fields),
      commands: { Store: Replicated.command({ payload: fields }) },
      queries: {}
    }) {}
    const release = (change: (text: string) => string) =>
      Shop.toLayer(
        { token: Redacted.make("") },
        { Store: (_, { token }) => [{ token: Redacted.make(change(Redacted.value(token))) }, undefined] }
      )
    return Effect.map(
      rehearse(release(String), release(edit), [enable(), call("Store", { token: "hunter2" })]),
      (report) => {
        assert.include(report.problems[0]?.example, "<redacted>")
        assert.notMatch(JSON.stringify(report), /hunter2|\p{Cc}/u)
      }
    )
  }
)

it.effect("hides a secret that the deployed handler removes from the state", () => {
  class Shop extends Replicated.Service<Shop>()("app/Shop", {
    state: Schema.Struct({ token: Schema.RedactedFromValue(Schema.String) }),
    commands: { Revoke: Replicated.command({ payload: {} }) },
    queries: {}
  }) {}
  const release = (change: (text: string) => string) =>
    Shop.toLayer(
      { token: Redacted.make("hunter2") },
      { Revoke: ({ token }) => [{ token: Redacted.make(change(Redacted.value(token))) }, undefined] }
    )
  return Effect.map(rehearse(release(() => ""), release(boom), [enable(), call("Revoke")]), ({ problems }) => {
    assert.include(problems[0]?.example, `the exception "<redacted>"`)
  })
})
