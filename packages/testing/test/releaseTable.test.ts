/** Runs `ReleaseTest` on each row of the guide's table of changes: the recommended change and the incorrect one. */
import * as ReleaseTest from "@effect-raft/testing/ReleaseTest"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Schema } from "effect"
import { Replicated } from "effect-raft"
import { readFileSync } from "node:fs"

const { Int, optionalKey, Struct } = Schema

interface Order {
  readonly euros: number
  readonly discount?: number
  readonly isGift?: boolean
}

type Apply = (total: number, order: Order) => number

/** A version of a shop service. Its handlers receive the sum of all orders. */
const shop = (
  commands: Readonly<Record<string, readonly [fields: Schema.Struct.Fields, apply: Apply]>>,
  options: Replicated.LayerOptions<number> = {}
) => {
  const schemas = Object.entries(commands).map(([name, [payload]]) =>
    [name, Replicated.command({ payload: payload as { readonly euros: typeof Int } })] as const
  )
  const functions = Object.entries(commands).map(([name, [, apply]]) =>
    [name, (total: number, order: Order) => [apply(total, order), undefined]] as const
  )
  return Replicated.Service()("app/Shop", {
    state: Int,
    commands: Object.fromEntries(schemas),
    queries: { Total: Replicated.query({ success: Int }) }
  }).toLayer(0, { ...Object.fromEntries(functions), Total: (total: number) => total } as never, options)
}

const euros = { euros: Int }
const both = { euros: Int, discount: Int }
const add: Apply = (total, order) => total + order.euros
const reduced: Apply = (total, order) => total + order.euros - (order.discount ?? 0)
const first = shop({ Order: [euros, add] })
const discounts = shop({ Order: [both, reduced] })
const ending = { due: (total: number) => total > 50 ? 1000 : Infinity, onDue: () => 0 }

/** A version with a different state, which `earlier` migrates from the sum. */
const inCents = (earlier: (total: number) => { readonly cents: number }) =>
  Replicated.Service()("app/Shop", {
    state: Struct({ cents: Int }),
    commands: { Order: Replicated.command({ payload: euros }) },
    queries: {}
  }).toLayer(
    { cents: 0 },
    {
      Order: ({ cents }: { readonly cents: number }, order: Order) => [{ cents: cents + 100 * order.euros }, undefined]
    },
    { earlier: [Replicated.earlierState(Int, earlier)] }
  )

type Services = ReleaseTest.Services

interface Row {
  readonly before?: Services
  readonly right: Services
  readonly options?: ReleaseTest.Options
  /** A plausible but incorrect way to make the change. */
  readonly wrong?: Services
}

const rows: Readonly<Record<string, Row>> = {
  "add a command": { right: shop({ Order: [euros, add], Return: [euros, (total, order) => total - order.euros] }) },
  "add a query": { right: first },
  "add an optional field": {
    right: shop({
      Order: [
        { ...euros, isGift: optionalKey(Schema.Boolean) },
        (total, order) => order.isGift === true ? total : add(total, order)
      ]
    }),
    wrong: shop({
      Order: [{ ...euros, discount: optionalKey(Int) }, (total, order) => total + order.euros - (order.discount ?? 1)]
    })
  },
  "remove a field": {
    before: discounts,
    right: shop({ Order: [{ ...euros, discount: optionalKey(Int) }, reduced] }),
    wrong: shop({ Order: [{ ...euros, discount: optionalKey(Int) }, add] })
  },
  "add a required field, or allow a new value": {
    right: shop({ Order: [euros, add], Reduced: [both, reduced] }),
    wrong: discounts
  },
  "change or fix a handler": {
    right: shop({ Order: [euros, add], OrderSome: [euros, (total, order) => total + Math.max(0, order.euros)] }),
    wrong: shop({ Order: [euros, (total, order) => total + Math.max(0, order.euros)] })
  },
  "change the state schema": {
    right: inCents((total) => ({ cents: 100 * total })),
    wrong: inCents((total) => ({ cents: total }))
  },
  "remove time-based changes": {
    before: shop({ Order: [euros, add] }, { due: () => Infinity }),
    right: shop({ Order: [euros, add] }, { due: () => Infinity }),
    wrong: first
  },
  "remove a command": {
    before: shop({ Order: [euros, add], Gift: [euros, (total) => total] }),
    right: first,
    options: { payloads: { Gift: [] } }
  }
}

const passes = (before: Services, after: Services, options?: ReleaseTest.Options) =>
  Effect.map(Effect.exit(ReleaseTest.check(before, after, options)), Exit.isSuccess)

describe("the guide's table of changes", () => {
  it("has these rows", () => {
    const page = readFileSync(new URL("../../../docs/guide/upgrading-services.md", import.meta.url), "utf8")
    const [, table = ""] = /^\| change .*\n\| --- .*\n((?:\| .*\n)+)/m.exec(page) ?? []
    assert.deepStrictEqual([...table.matchAll(/^\| (.*?) \|/gm)].map(([, name]) => name), Object.keys(rows))
  })

  it.effect.each(Object.entries(rows))(
    "gives correct advice on how to %s",
    ([, { before = first, options, right, wrong }]) =>
      Effect.gen(function*() {
        assert.isTrue(yield* passes(before, right, options))
        if (wrong !== undefined) assert.isFalse(yield* passes(before, wrong))
        // Without the option, the removed command is detected.
        if (options !== undefined) assert.isFalse(yield* passes(before, right))
      })
  )
})

it.effect("a version must keep the timed changes of the previous one", () =>
  Effect.gen(function*() {
    const orders = { Order: [euros, add] } as const
    assert.isTrue(yield* passes(shop(orders, ending), shop(orders, ending)))
    assert.isFalse(yield* passes(shop(orders, ending), shop(orders, { due: () => Infinity })))
  }))
