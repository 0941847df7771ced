import { RaftNode } from "@effect-raft/node"
import { assert, describe, expectTypeOf, it } from "@effect/vitest"
import { Clock, Effect, Fiber, Layer, Option, Random, Result, Schema, Stream } from "effect"
import type { Raft } from "effect-raft/Raft"
import * as Replicated from "effect-raft/Replicated"
import { TestClock } from "effect/testing"
import { vi } from "vitest"
import * as PayloadDefaults from "../../../../src/internal/schema/defaults/payloadDefaults.ts"

const id = Schema.Int.pipe(Schema.withConstructorDefault(Random.nextInt))
const size = Schema.Int.pipe(Schema.withConstructorDefault(Effect.succeed(7)))
const at = Schema.Finite.pipe(Schema.withConstructorDefault(Clock.currentTimeMillis))
const title: Schema.Codec<string> = Schema.NonEmptyString
const success = Schema.Finite

class Box extends Schema.Class<Box>("Box")({ size, title }) {
  get area(): number {
    return this.size ** 2
  }
}

class Lots extends Replicated.Service<Lots>()("app/Lots", {
  state: Schema.Array(Schema.Int),
  commands: {
    Add: Replicated.command({ version: 2, payload: { id, title }, success }),
    Reject: Replicated.command({ payload: { id }, error: Schema.Int }),
    Pack: Replicated.command({ payload: Box, success }),
    Stack: Replicated.command({ payload: { boxes: Schema.Array(Schema.Struct({ size })) }, success }),
    Either: Replicated.command({ payload: Schema.Union([Schema.Struct({ size }), Schema.Struct({ size, title })]) }),
    Patch: Replicated.command({ payload: { size: Schema.optionalKey(size) } })
  },
  queries: {
    Area: Replicated.query({ payload: Box, success }),
    At: Replicated.query({ payload: { at }, success })
  }
}) {
  static readonly layer = Lots.toLayer([], {
    Add: (ids, lot) => [[...ids, lot.id], lot.id],
    Reject: (_, lot) => Result.fail(lot.id),
    Pack: (ids, box) => [ids, box.area],
    Stack: (ids, { boxes }) => [ids, boxes.reduce((sum, box) => sum + box.size, 0)],
    Either: (ids) => [ids, undefined],
    Patch: (ids) => [ids, undefined],
    Area: (_, box) => box.area,
    At: (_, payload) => payload.at
  })
}

const node = RaftNode.layerMemory([Lots.layer])

const overHttp = Layer.unwrap(Effect.gen(function*() {
  const run = Effect.runPromiseWith(yield* Effect.context<Raft>())
  vi.stubGlobal(
    "fetch",
    async (_: unknown, { body }: RequestInit) =>
      new Response(await run(Replicated.handleRequest(await new Response(body).text(), { allows: () => true })))
  )
  yield* Effect.addFinalizer(() => Effect.sync(() => vi.unstubAllGlobals()))
  return Replicated.clientHttp([Lots], { urls: ["http://n1.invalid/raft"] })
}))

const jsonOf = (bytes: Uint8Array): unknown => JSON.parse(new TextDecoder().decode(bytes))

describe.each([["local", node], ["remote", Layer.provide(overHttp, node)]] as const)("a %s client", (_, layer) => {
  it.effect("completes classes, nested structs, queries and watches, with the caller's clock", () =>
    Effect.gen(function*() {
      const lots = yield* Lots
      assert.strictEqual(yield* lots.Add({ id: 3, title: "a" }), 3)
      assert.strictEqual(yield* lots.Pack({ title: "a" }), 49)
      assert.strictEqual(yield* lots.Pack(new Box({ title: "a", size: 2 })), 4)
      assert.strictEqual(yield* lots.Stack({ boxes: [{}, { size: 1 }] }), 8)
      yield* TestClock.adjust(25)
      assert.strictEqual(yield* lots.At({}), yield* Clock.currentTimeMillis)
      assert.deepStrictEqual(yield* Stream.runHead(Replicated.watch(Lots, "Area", { title: "a" })), Option.some(49))
    }).pipe(Effect.provide(layer)))

  it.effect("keeps an ID for retries, and generates one for each other run", () =>
    Effect.gen(function*() {
      const lots = yield* Lots
      const rejected = yield* Effect.replicateEffect(Effect.flip(lots.Reject({})), 3)
      assert.strictEqual(new Set(rejected).size, 1)
      const added = yield* Effect.replicateEffect(lots.Add({ title: "a" }), 4, { concurrency: 2 })
      assert.strictEqual(new Set(added).size, 4)
    }).pipe(Effect.provide(layer)))

  it.effect("keeps an ID through a timeout, and gives each request of a shared effect its own", () =>
    Effect.gen(function*() {
      const seen: Array<unknown> = []
      const route = (yield* Lots).Reject({}).pipe(
        Effect.timeout("1 minute"),
        Effect.tapError((rejected) => Effect.sync(() => seen.push(rejected))),
        Effect.retry({ times: 1 })
      )
      yield* Effect.replicateEffect(Effect.flatMap(Effect.forkChild(route), Fiber.await), 3)
      assert.deepStrictEqual(seen.map((each) => seen.indexOf(each)), [0, 0, 2, 2, 4, 4])
    }).pipe(Effect.provide(layer)))

  it.effect("resends the ID of an interrupted command in a loop without a schedule", () =>
    Effect.gen(function*() {
      const call = (yield* Lots).Add({ title: "a" })
      const first = yield* Random.withSeed(Random.nextInt, 1)
      assert.isUndefined(yield* Effect.raceFirst(Random.withSeed(call, 1), Effect.void))
      assert.notStrictEqual(yield* Fiber.join(yield* Effect.forkChild(call)), first)
      assert.strictEqual(yield* Effect.timeout(call, "1 minute"), first)
    }).pipe(Effect.provide(layer)))
})

describe("constructor defaults", () => {
  it.effect("are resent after an interruption", () =>
    Effect.gen(function*() {
      const sent: Array<unknown> = []
      const send = (payload: unknown) => Effect.andThen(Effect.sync(() => sent.push(payload)), Effect.never)
      const call = PayloadDefaults.forCommand("Add", Schema.Struct({ id }), send)({})
      yield* call.pipe(Effect.timeout(10), Effect.retry({ times: 1 }), Effect.forkChild)
      yield* TestClock.adjust(20)
      assert.deepStrictEqual(sent, [sent[0], sent[0]])
    }))

  it.effect("complete the URL parameters of a watch", () =>
    Effect.gen(function*() {
      const next = yield* Replicated.watchPlainly(Lots, "Area", { title: "a" })
      assert.propertyVal(yield* next(""), "json", "49")
      assert.include((yield* Effect.flip(Replicated.watchPlainly(Lots, "Area", {}))).message, "title")
    }).pipe(Effect.provide(node)))

  it("are applied by encodeCommand", () => {
    const expected = ["Pack", { size: 7, title: "a" }]
    assert.deepStrictEqual(jsonOf(Lots.encodeCommand("Pack", { title: "a" })), expected)
    assert.deepStrictEqual(jsonOf(Replicated.describe([Lots.layer]).encodeCommand("Pack", { title: "a" })), expected)
  })

  it("do not hide the loss of a field in a union", () => {
    assert.throws(() => Lots.encodeCommand("Either", { title: "a" }), /would lose the field title/)
  })

  it("leave a complete payload unchanged", () => {
    assert.deepStrictEqual(jsonOf(Lots.encodeCommand("Patch", {})), ["Patch", {}])
  })

  it("are not blamed for another invalid field", () => {
    assert.throws(() => Lots.encodeCommand("Add", { title: "" }), /payload of app\/Lots\.Add.*"title"/)
  })

  it("add no wrapper to a schema that has none", () => {
    assert.strictEqual(PayloadDefaults.forCommand("Add", Schema.Struct({ title }), Effect.succeed), Effect.succeed)
  })

  it.effect("are optional for callers, and required in the types of a mock", () =>
    Effect.gen(function*() {
      const lots = yield* Lots
      expectTypeOf<Parameters<typeof lots.Pack>[0]>().toEqualTypeOf<Box>()
      expectTypeOf({ title: 1 }).not.toExtend<Parameters<typeof lots.Add<"caller">>[0]>()
      expectTypeOf({ size: 1 }).not.toExtend<Parameters<typeof lots.Pack<"caller">>[0]>()
      const pack: (box: Box) => Effect.Effect<number, unknown> = lots.Pack
      assert.strictEqual(yield* pack(new Box({ title: "a" })), 2)
      assert.deepStrictEqual(yield* Effect.forEach([{ id: 1, title: "a" }], lots.Add), [1])
    }).pipe(Effect.provide(Layer.mock(Lots, {
      Add: ({ id, ...rest }) => Effect.succeed(id * rest.title.length),
      Reject: Effect.fn(function*(lot) {
        return yield* Effect.fail(lot.id)
      }),
      Pack: () => Effect.succeed(2),
      Stack: (payload) => Effect.succeed({ ...payload }.boxes.length),
      Either: (payload) => "title" in payload ? Effect.log(payload.title.length) : Effect.void,
      Area: (box: Box, options?: { readonly maxAge?: number }) => Effect.succeed(options?.maxAge ?? box.area)
    }))))
})

it.effect("generic code can mock and call a client", () => {
  const count = <S extends Schema.Codec<unknown, unknown>>(state: S, item: S["Type"]) => {
    const commands = { Put: Replicated.command({ payload: { items: Schema.Array(state) }, success }) }
    const List = Replicated.Service()("app/List", { state, commands, queries: {} })
    return List.of({ Put: ({ items }) => Effect.succeed(items.length) }).Put({ items: [item] })
  }
  return Effect.map(count(Schema.String, "a"), (length) => assert.strictEqual(length, 1))
})
