/** Rehearses edits of the payloads, replies and versions of commands. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Redacted, Result, Schema } from "effect"
import { Replicated } from "effect-raft"
import {
  blamed,
  boom,
  call,
  type Codec,
  type Definition,
  edit,
  enable,
  found,
  other,
  rehearse,
  service
} from "../fixtures/RehearsedLog.ts"

const { Int, Struct } = Schema

describe("a reply", () => {
  const [Small, Large] = [Struct({ n: Int }), Struct({ n: Int, added: Int })]
  const replying = (schema: Codec, reply: () => Result.Result<unknown, unknown>) => {
    class Shop extends Replicated.Service<Shop>()("app/Shop", {
      state: Int,
      commands: { Ask: Replicated.command({ payload: {}, success: schema, error: schema }) },
      queries: {}
    }) {}
    return Shop.toLayer(0, { Ask: (state) => Result.map(reply(), (value) => [state, value] as const) })
  }
  const succeeds = (value: unknown, schema: Codec = Small) => replying(schema, () => Result.succeed(value))
  const fails = (error: unknown, schema: Codec = Small) => replying(schema, () => Result.fail(error))
  const throws = (text: string) => replying(Small, () => boom(text))
  const [one, two] = [{ n: 1 }, { n: 2 }]

  it.effect.each(
    [
      ["has another value", succeeds(one), succeeds(two), `the reply {"n":1} becomes the reply {"n":2}`],
      ["is another error", fails(one), fails(two), `the error {"n":1} becomes the error {"n":2}`],
      ["becomes an error", succeeds(one), fails(one), `the reply {"n":1} becomes the error {"n":1}`],
      ["replaces an exception", throws("a"), succeeds(one), `the exception "a" becomes the reply {"n":1}`],
      ["loses a field", succeeds({ n: 1, added: 2 }, Large), succeeds(one), `becomes the reply {"n":1}`]
    ] as const
  )(
    "is reported if it %s",
    ([, before, after, example]) =>
      Effect.map(rehearse(before, after, [enable(), call("Ask")]), (report) => {
        assert.deepStrictEqual(found(report), ["UndeclaredEdit 1"])
        assert.include(report.problems[0]?.example, example)
      })
  )

  it.effect.each(
    [
      ["gains a field", succeeds(one), succeeds({ n: 1, added: 2 }, Large)],
      ["is an equal error", fails(one), fails({ n: 1 })],
      ["is an exception with another text", throws("a"), throws("b")]
    ] as const
  )(
    "passes if it %s",
    ([, before, after]) =>
      Effect.map(
        rehearse(before, after, [enable(), call("Ask")]),
        (report) => assert.deepStrictEqual(found(report), [])
      )
  )

  it.effect("is hidden if either version marks it as a secret", () =>
    Effect.gen(function*() {
      const plain = succeeds("hunter1", Schema.String)
      const hidden = succeeds(Redacted.make("hunter2"), Schema.RedactedFromValue(Schema.String))
      for (const [before, after] of [[plain, hidden], [hidden, plain]] as const) {
        const report = yield* rehearse(before, after, [enable(), call("Ask")])
        assert.deepStrictEqual(found(report), ["UndeclaredEdit 1"])
        assert.notInclude(JSON.stringify(report), "hunter")
      }
    }))

  it.effect("is shown from shortly before its first difference", () =>
    Effect.gen(function*() {
      const long = (end: string) => succeeds("x".repeat(500) + end, Schema.String)
      const { problems } = yield* rehearse(long("a"), long("b"), [enable(), call("Ask")])
      assert.match(problems[0]?.example ?? "", /^entry 3: …x{40}a" becomes …x{40}b"$/)
    }))
})

describe("a payload schema that rejects a logged call", () => {
  const adding = (n: Schema.Codec<number, unknown>, version = 1) => {
    class Shop extends Replicated.Service<Shop>()("app/Shop", {
      state: Int,
      commands: { Edit: Replicated.command({ payload: { n }, version }) },
      queries: {}
    }) {}
    return Shop.toLayer(0, { Edit: (sum, payload) => [sum + payload.n, undefined] })
  }
  const log = [enable(), edit(1), edit(7), edit(1)]

  it.effect("is the only problem", () =>
    Effect.map(rehearse(adding(Int), adding(Schema.Literal(1)), log), (report) => {
      assert.deepStrictEqual(found(report), ["PayloadRejected 1"])
      assert.match(report.problems[0]?.example ?? "", /^entry 4: /)
    }))

  it.effect("is only noted in a new version", () =>
    Effect.map(rehearse(adding(Int), adding(Schema.Literal(1), 2), log), (report) => {
      assert.deepStrictEqual(found(report), [])
      assert.include(report.unchecked.join(), "1 call did not run on app/Shop.Edit@2")
    }))
})

const add = (sum: number, n: number) => sum + n
const counter = (options: Definition<number> = {}) => service(Int, 0, { edit: add, other: add, ...options })

describe("a new version of a command", () => {
  const log = [enable(), edit(), other(), edit()]

  it.effect("leaves no result in the compared state", () =>
    Effect.map(rehearse(counter(), counter({ version: 2, edit: () => 99, previousEdit: add }), log), (report) => {
      assert.deepStrictEqual([found(report), report.unchecked], [[], []])
    }))

  it.effect("does not hide an edit of its previous handler", () =>
    Effect.map(rehearse(counter(), counter({ version: 2, previousEdit: () => 99 }), log), (report) => {
      assert.deepStrictEqual(found(report), ["UndeclaredEdit 2"])
      assert.include(report.problems[0]?.advice, "Make the `previous` entry of Edit behave as the deployed version 1")
    }))

  it.effect("is not blamed for a call on which the deployed handler throws too", () =>
    Effect.map(
      rehearse(counter({ edit: () => boom() }), counter({ version: 2, edit: () => boom() }), log),
      (report) => assert.deepStrictEqual(found(report), [])
    ))

  it.effect("may drop a handler that the deployed version has as its previous one", () =>
    Effect.map(rehearse(counter({ version: 2, previousEdit: add }), counter({ version: 2 }), log), (report) => {
      assert.deepStrictEqual(found(report), [])
      assert.match(report.unchecked[0] ?? "", /^2 calls of app\/Shop.Edit could not .* lacks that handler\.$/)
    }))

  it.effect("may regain its previous handler, which does not get the calls of the newer one", () =>
    Effect.gen(function*() {
      const next = counter({ version: 2, previousEdit: (sum, n) => n < 0 ? boom() : sum + n })
      const report = yield* rehearse(counter({ version: 2 }), next, [enable(), call("Edit@2", { n: -1 })])
      assert.deepStrictEqual([found(report), report.compared], [[], [{ handler: "app/Shop.Edit@2", calls: 1 }]])
    }))

  it.effect("that was rolled back is skipped in the advice, which names all edited commands", () =>
    Effect.gen(function*() {
      const rolledBack = [...log, call("Edit@3", { n: 1 }), call("Edit@2", { n: 1 })]
      const { problems } = yield* rehearse(counter(), counter({ edit: () => 7, other: () => 7 }), rolledBack)
      assert.strictEqual(problems[0]?.advice.split(",")[0], "Set `version: 4` on Edit and `version: 2` on Other")
    }))
})

describe("the log", () => {
  it.effect("is compared entry by entry, however long it is", () =>
    Effect.gen(function*() {
      const log = [enable(), ...Array.from({ length: 200 }, (_, at) => ({ ...edit(), ...at === 150 && { time: 9 } }))]
      const report = yield* rehearse(counter(), counter({ edit: (sum) => sum + 2 }), log)
      assert.deepStrictEqual(found(report), ["UndeclaredEdit 200"])
      assert.deepStrictEqual(report.compared, [{ handler: "app/Shop.Edit", calls: 200 }])
      assert.include(report.problems[0]?.example, "entry 3: state: 1 becomes 2")
    }))

  it.effect("cannot be rehearsed after a snapshot that the deployed version cannot read", () =>
    Effect.map(
      Effect.flip(rehearse(counter(), counter(), [], "text")),
      ({ message }) => assert.include(message, "the data is not from the services given as the deployed version")
    ))
})

describe("several services", () => {
  const [shop, stock] = [counter(), counter({ id: "app/Stock" })]
  const log = [enable("app/Stock"), edit(), call("app/Stock/Edit", { n: 1 })]

  it.effect("are blamed separately for the same command", () =>
    Effect.gen(function*() {
      const edited = counter({ id: "app/Stock", edit: () => 7 })
      assert.deepStrictEqual(blamed(yield* rehearse([shop, stock], [shop, edited], log)), ["app/Stock.Edit"])
    }))

  it.effect("receive their own commands in another order", () =>
    Effect.map(rehearse([shop, stock], [stock, shop], log), (report) => {
      assert.deepStrictEqual(found(report), [])
      assert.deepStrictEqual(report.compared.map(({ handler }) => handler), ["app/Shop.Edit", "app/Stock.Edit"])
    }))

  it.effect("may lose a service only if it is unused or retired", () =>
    Effect.gen(function*() {
      assert.deepStrictEqual(found(yield* rehearse([shop, stock], shop, log.slice(0, 2))), [])
      assert.deepStrictEqual(found(yield* rehearse([shop, stock], shop, log)), ["Incompatible 1"])
      const report = yield* rehearse([shop, stock], [shop, Replicated.retired("app/Stock")], log)
      assert.deepStrictEqual([found(report), report.rollback.isPossible], [[], false])
    }))

  it.effect("roll back by their own states, and not by the result of another service's new version", () =>
    Effect.gen(function*() {
      const stockOf = (state: Codec) => service<unknown>(state, {}, { id: "app/Stock" })
      const fields = { n: Schema.optionalKey(Int) }
      const next = [counter({ version: 2, previousEdit: add }), stockOf(Struct({ ...fields, added: fields.n }))]
      const report = yield* rehearse([shop, stockOf(Struct(fields))], next, log)
      assert.deepStrictEqual([found(report), report.rollback.isPossible], [[], true])
    }))

  it.effect("roll back only if each of them does", () =>
    Effect.gen(function*() {
      const migrations = [Replicated.migrateFrom(Int, (sum) => sum)]
      for (const next of [[counter({ migrations }), stock], [shop, counter({ id: "app/Stock", migrations })]]) {
        assert.include((yield* rehearse([shop, stock], next, log)).rollback.reason, "has a new migration")
      }
      const added = yield* rehearse(shop, [shop, stock], [enable(), edit()])
      assert.deepStrictEqual(added.rollback, { isPossible: true, reason: "only until app/Stock is used" })
    }))
})
