import { RunningClock } from "@effect-raft/testing"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Schedule, Schema } from "effect"
import * as Replicated from "effect-raft/Replicated"
import * as CommandCompatibility from "../src/internal/service/upgrade/commandCompatibility.ts"
import { fieldsOf, nameOf, uses } from "../src/internal/service/upgrade/payloadFields.ts"
import * as TypedCluster from "./TypedCluster.ts"
import { logged } from "./TypedNodes.ts"

const Add = Replicated.command({ payload: { amount: Schema.Int }, success: Schema.Int })
const Double = Replicated.command({ payload: {}, success: Schema.Int })

/** Two releases of one service. The later one has a command more, and a field. */
class Early extends Replicated.Service<Early>()("app/Counter", {
  state: Schema.Int,
  commands: { Add },
  queries: {}
}) {
  static readonly layer = Early.toLayer(0, { Add: (total, { amount }) => [total + amount, total + amount] })
}
class Late extends Replicated.Service<Late>()("app/Counter", {
  state: Schema.Int,
  commands: {
    Add: Replicated.command({
      payload: { amount: Schema.Int, times: Schema.optionalKey(Schema.Int) },
      success: Schema.Int
    }),
    Double
  },
  queries: {}
}) {
  static readonly layer = Late.toLayer(0, {
    Add: (total, { amount, times = 1 }) => [total + amount * times, total + amount * times],
    Double: (total) => [2 * total, 2 * total]
  })
}

/** Asks again while a member lacks the command. */
const patiently = <A>(effect: Effect.Effect<A, Replicated.RequestError>) =>
  Effect.retry(effect, { while: ({ _tag }) => _tag === "Busy", schedule: Schedule.spaced("1 second"), times: 10 })

describe("while the nodes of a cluster run two releases of a service", () => {
  it.effect("the first command of a service is refused, too", () =>
    Effect.gen(function*() {
      class Silent extends Replicated.Service<Silent>()("app/Counter", {
        state: Schema.Int,
        commands: {},
        queries: {}
      }) {
        static readonly layer = Silent.toLayer(0, {})
      }
      const cluster = yield* TypedCluster.make()
      const first = yield* cluster.start("n1", Early.layer)
      yield* cluster.start("n2", Early.layer)
      yield* cluster.start("n3", Silent.layer)
      yield* cluster.lead("n1")
      yield* Effect.sleep("1 second")

      const error = yield* Effect.flip(Context.get(first, Early).Add({ amount: 1 }))

      assert.match(error.message, /app\/Counter\.Add is refused until n3 runs/)
    }).pipe(Effect.provide(RunningClock.layer), Effect.scoped))

  it.effect("what one of them does not know is refused: a command, or a field. It works once all have it", () => {
    const { layer: logger, lines } = logged()
    return Effect.gen(function*() {
      const cluster = yield* TypedCluster.make()
      const first = yield* cluster.start("n1", Late.layer)
      yield* cluster.start("n2", Late.layer)
      yield* cluster.start("n3", Early.layer)
      yield* cluster.lead("n1")
      const counter = Context.get(first, Late)

      assert.strictEqual(yield* counter.Add({ amount: 3 }), 3)
      assert.match((yield* Effect.flip(counter.Double())).message, /app\/Counter\.Double is refused until n3 runs/)
      assert.strictEqual((yield* Effect.flip(counter.Add({ amount: 1, times: 3 })))._tag, "Busy")
      assert.include(lines.join("\n"), "app/Counter.Double is refused until n3")
      assert.include(lines.join("\n"), "the field times of app/Counter.Add is refused until n3")

      yield* cluster.start("n3", Late.layer)
      assert.strictEqual(yield* patiently(counter.Double()), 6)
      assert.strictEqual(yield* patiently(counter.Add({ amount: 1, times: 3 })), 9)
    }).pipe(Effect.provide([logger, RunningClock.layer]), Effect.scoped)
  })
})

describe("a check of commands", () => {
  type Told = Record<string, ReadonlyArray<string> | null>
  /** `commands` are those of this node. A member of an earlier version of the library `told` what it knows. */
  const checkOf = (commands: CommandCompatibility.Commands) => (told: Told | undefined) =>
    CommandCompatibility.make({
      first: "app/Counter",
      commands,
      codecs: { acceptPayload: (_, json) => json },
      nameOf: (tag) => tag
    }, [{ id: "n2", attributes: told === undefined ? {} : { "effect-raft/commands": JSON.stringify(told) } }])
  const check = checkOf(CommandCompatibility.commandsOf({
    Add: { payload: Schema.Struct({ amount: Schema.Int }) },
    Double: { payload: Schema.Struct({}) }
  }))
  const add = JSON.stringify(["Add", { amount: 1 }])

  it("passes everything while the members tell the same, or nothing", () => {
    for (const told of [{ Add: ["amount"], Double: [] }, { Add: null, Double: null }, undefined]) {
      assert.isTrue(check(told).isUniform, JSON.stringify(told))
      assert.isUndefined(check(told).obstacle(add))
    }
  })

  it("refuses what a member does not know, and names the member", () => {
    assert.match(check({ Add: [], Double: [] }).obstacle(add)?.reason ?? "", /the field amount of Add .* until n2 runs/)
    assert.match(check({ Double: [] }).obstacle(add)?.reason ?? "", /^Add is refused until n2 runs/)
    assert.match(check({ "app/Counter/Add": [], Other: [] }).obstacle(add)?.reason ?? "", /must stay the first/)
    assert.isUndefined(check({ Add: [], Double: [] }).obstacle(JSON.stringify(["Add", {}])), "the field is not used")
    const withoutDouble = check({ Add: ["amount"] })
    assert.deepStrictEqual([withoutDouble.isUniform, withoutDouble.obstacle(add)], [false, undefined])
  })

  it("looks at each command while a member knows more than this node", () => {
    assert.isFalse(check({ Add: ["amount"], Double: [], Halve: [] }).isUniform)
    assert.isFalse(check({ Add: ["amount", "times"], Double: [] }).isUniform)
  })

  it("tells what is no command from what a later release may know", () => {
    for (const text of ["", "{}", "[1,2]"]) assert.isTrue(check(undefined).obstacle(text)?.isFinal)
  })
})

describe("a field that has another name in the code", () => {
  const named = (payload: Schema.Codec<unknown, unknown>) => CommandCompatibility.commandsOf({ Hold: { payload } })
  const seat = Schema.Struct({ guest: Schema.String })
  const [before, after, next] = [
    named(Schema.Struct({ name: Schema.String })),
    named(seat.pipe(Schema.encodeKeys({ guest: "name" }))),
    named(
      Schema.Struct({ ...seat.fields, row: Schema.optionalKey(Schema.Int) }).pipe(
        Schema.encodeKeys({ guest: "name", row: "r" })
      )
    )
  ]
  /** Why `own` refuses a command while a member runs `other`; undefined if it does not. */
  const reason = (
    own: CommandCompatibility.Commands,
    attributes: Readonly<Record<string, string>>,
    json: object = { name: "ann" }
  ) =>
    CommandCompatibility.make(
      { first: "app/Seats", commands: own, codecs: { acceptPayload: (_, json) => json }, nameOf: (tag) => tag },
      [{ id: "n2", attributes }]
    ).obstacle(JSON.stringify(["Hold", json]))?.reason

  it("disturbs nobody, and a new one is known by its name in the JSON", () => {
    for (const own of [before, after, next]) {
      for (const other of [before, after, next]) {
        assert.isUndefined(reason(own, CommandCompatibility.withCommands(other)))
      }
    }
    assert.match(
      reason(next, CommandCompatibility.withCommands(after), { name: "ann", r: 1 }) ?? "",
      /the field r of Hold/
    )
  })

  it("is known to members of earlier versions of the library, which tell and ask for the names in the code", () => {
    assert.isUndefined(reason(after, { "effect-raft/commands": `{"Hold":["guest"]}` }))
    assert.include(CommandCompatibility.withCommands(after)["effect-raft/commands"], "guest")
  })
})

describe("the fields of a payload", () => {
  const Line = Schema.Struct({ id: Schema.Int, note: Schema.optionalKey(Schema.String) })
  const jsonOf = (schema: Schema.Codec<unknown, unknown>) =>
    fieldsOf(Schema.toEncoded(Schema.toCodecJson(schema)).ast, [])
  const fields = jsonOf(Schema.Struct({
    lines: Schema.Array(Line),
    prices: Schema.Record(Schema.String, Schema.NullOr(Schema.Struct({ cents: Schema.Int })))
  }))

  it("are found at any depth, and so is whether a value uses them", () => {
    const names = ["lines", "lines.*.id", "lines.*.note", "prices", "prices.*.cents"]
    assert.deepStrictEqual(fields.map(nameOf), names)

    const used = (value: unknown) => fields.filter((field) => uses(value, field)).map(nameOf)
    assert.deepStrictEqual(
      used({ lines: [{ id: 1 }, { id: 2, note: "a" }], prices: { a: null, b: { cents: 1 } } }),
      names
    )
    assert.deepStrictEqual(
      used({ lines: [{ id: 1 }], prices: { a: null } }),
      names.toSpliced(2, 1).slice(0, 3)
    )
    assert.deepStrictEqual(used(null), [])
  })

  it("are found in classes, options, maps and schemas that contain themselves", () => {
    class Part extends Schema.Class<Part>("Part")({ id: Schema.Int }) {}
    const Tree: Schema.Codec<unknown, unknown> = Schema.Struct({ below: Schema.Array(Schema.suspend(() => Tree)) })
    const names = (schema: Schema.Codec<unknown, unknown>) => [...new Set(jsonOf(schema).map(nameOf))]
    assert.deepStrictEqual(names(Part), ["id"])
    assert.deepStrictEqual(names(Schema.Option(Part)), ["_tag", "value", "value.id"])
    assert.deepStrictEqual(names(Schema.HashMap(Schema.String, Part)), ["*.*.id"])
    assert.deepStrictEqual(names(Tree), ["below"])
  })

  it("are left out of what a node tells if they take too much room, and then the commands", () => {
    const told = (length: number) => {
      const long = "x".repeat(length)
      const attributes = CommandCompatibility.withCommands(new Map([["Add", { inJson: [[long]], inCode: [] }]]), {
        url: "here"
      })
      return Object.values(attributes).map((value) => value.replace(long, "x"))
    }
    assert.deepStrictEqual(told(1000), ["here", `{"Add":["x"]}`, "json"])
    assert.deepStrictEqual(told(3000), ["here", `{"Add":null}`, "json"])
    assert.deepStrictEqual(
      Object.keys(CommandCompatibility.withCommands(new Map([["x".repeat(3000), { inJson: [], inCode: [] }]]))),
      []
    )
  })
})
