/** Tests every path of a user's value: it arrives as it was sent, or the operation fails and changes nothing. */
import * as History from "@effect-raft/testing/History"
import { assert, describe, it } from "@effect/vitest"
import {
  Context,
  Effect,
  Exit,
  Fiber,
  Layer,
  Logger,
  Option,
  Predicate,
  Result,
  Schema,
  SchemaGetter,
  Stream
} from "effect"
import { Locks, MemoryNetwork, MemoryStorage, Raft, Replicated, ReplicatedRef } from "effect-raft"
import { Storage } from "effect-raft/Storage"
import { inspect, isDeepStrictEqual } from "node:util"
import * as Logs from "../../../../../../../test/fixtures/Logs.ts"
import { SeededRandom } from "../../../../../../../test/fixtures/SeededRandom.ts"
import * as Seeds from "../../../../../../../test/fixtures/Seeds.ts"
import { settle } from "../../../../../../../test/fixtures/VirtualTime.ts"
import * as EventSourceWatch from "../../../../../src/internal/hosting/eventSourceWatch.ts"
import * as Client from "../../../../../src/internal/remote/client/remoteClient.ts"
import * as LosslessCodec from "../../../../../src/internal/schema/codec/lossless/losslessCodec.ts"
import * as Registry from "../../../../../src/internal/service/definition/registry.ts"
import * as Codecs from "../../../../../src/internal/service/format/codecs.ts"
import * as ClientStreams from "../../../../../src/internal/service/watch/clientStreams.ts"
import { type Case, generate } from "../../../../fixtures/OverlappingUnions.ts"

type Codec = Schema.Codec<unknown, unknown>

const [Narrow, Wide] = [Schema.Struct({ a: Schema.Int }), Schema.Struct({ a: Schema.Int, b: Schema.Int })]
const Lists = Schema.Union([Schema.Array(Narrow), Schema.Array(Wide)])

const quiet = Effect.provide(Logger.layer([]))
const inSteps = <A, E, R>(effect: Effect.Effect<A, E, R>) => settle(effect, 500)

/** The classes and content of a value, without the caches inside Effect's collections. */
const contentOf = (value: unknown): unknown => {
  if (typeof value !== "object" || value === null) return value
  if (Option.isOption(value)) return ["Option", contentOf(Option.getOrNull(value))]
  if (Result.isResult(value)) return [value._tag, contentOf(Result.merge(value))]
  if (Predicate.isIterable(value)) return [value.constructor.name, Array.from(value, contentOf)]
  const fields = Object.entries(value).map(([name, field]) => [name, contentOf(field)])
  return [value.constructor, Object.fromEntries(fields)]
}

/** Checks the results of `count` generated cases. Each path must deliver at least the share `minDelivered` of them. */
const holds = Effect.fnUntraced(function*(
  count: number,
  minDelivered: number,
  run: (each: Case) => Effect.Effect<Readonly<Record<string, Exit.Exit<unknown, unknown>>>, unknown>
) {
  const delivered = new Map<string, number>()
  for (let seed = 1; seed <= count; seed++) {
    const each = generate(new SeededRandom(seed))
    for (const [path, exit] of Object.entries(yield* quiet(run(each)))) {
      const label = `${path}, seed ${seed}`
      delivered.set(path, (delivered.get(path) ?? 0) + Number(Exit.isSuccess(exit)))
      if (Exit.isFailure(exit)) assert.match(String(exit.cause), /would lose|would be restored|undeclared/, label)
      else assert.deepStrictEqual(contentOf(exit.value), contentOf(each.declared), label)
    }
  }
  for (const [path, total] of delivered) assert.isAtLeast(total / count, minDelivered, path)
})

const start = <Self>(
  layer: (options: Raft.Options) => ReturnType<Replicated.NodeLayer<Self>>,
  disk = MemoryStorage.makeDisk()
) =>
  Layer.build(Layer.fresh(
    layer({ id: "n1", bootstrap: { members: [{ id: "n1", address: "" }] } }).pipe(
      Layer.provide(Layer.effect(Storage, MemoryStorage.make(disk))),
      Layer.provide(MemoryNetwork.layerTransport),
      Layer.provide(MemoryNetwork.layer())
    )
  ))

/** A service whose state is `initial` until `Set` replaces it with `next`. */
const cellOf = (state: Codec, initial: unknown, next?: unknown, options?: Replicated.LayerOptions<unknown>) => {
  class Cell extends Replicated.Service<Cell>()("test/Cell", {
    state,
    commands: { Set: Replicated.command({}) },
    queries: { Get: Replicated.query({ success: state }) }
  }) {}
  return { Cell, layer: Cell.toLayer(initial, { Set: () => [next, undefined], Get: (value) => value }, options) }
}

type Machine = Effect.Success<Replicated.NodeLayer<never>["machine"]>

const get = (machine: Machine) => machine.read({ tag: "Get", payload: {} }, 0, 0)
const agree = (machine: Machine, agreed: ReadonlyArray<string>) => machine.agree?.(agreed) ?? Effect.void

const restore = Effect.fnUntraced(function*({ layer }: ReturnType<typeof cellOf>, json: unknown) {
  const machine = yield* layer.machine
  yield* machine.restore(Stream.make(new TextEncoder().encode(JSON.stringify(json))))
  return yield* get(machine)
})

/** Sends a value through every path between a node and its clients. */
const exchange = Effect.fnUntraced(
  function*({ declared, schema, sent }: Case) {
    const value = Schema.Struct({ value: schema })
    let received: unknown
    class Echo extends Replicated.Service<Echo>()("test/Echo", {
      state: Schema.Int,
      commands: {
        Put: Replicated.command({ payload: value.fields }),
        Reply: Replicated.command({ success: schema }),
        Fail: Replicated.command({ error: value })
      },
      queries: {
        Ask: Replicated.query({ payload: value.fields, success: Schema.Void }),
        Get: Replicated.query({ success: schema }),
        Declared: Replicated.query({ success: schema })
      }
    }) {}
    const context = yield* start(Echo.toLayer(0, {
      Put: (state, payload) => [state, void (received = payload.value)],
      Reply: (state) => [state, sent],
      Fail: () => Result.fail({ value: sent }),
      Ask: (_, payload) => void (received = payload.value),
      Get: () => sent,
      Declared: () => declared
    }))
    const request = (_: string, text: string) =>
      Effect.provide(Replicated.handleRequest(text, { allows: () => true }), context)
    const local = Context.get(context, Echo)
    const client = (yield* Client.make({ members: () => ["n1"], request }, 5000))(Registry.find(Echo))
    const remote: typeof local = Object(client)
    const arrival = (send: Effect.Effect<unknown, unknown>) =>
      Effect.suspend(() => {
        received = undefined
        return Effect.map(Effect.exit(send), (exit) => {
          if (Exit.isFailure(exit)) assert.isUndefined(received)
          return Exit.map(exit, () => received)
        })
      })
    const first = <A, E>(stream: Stream.Stream<A, E>) => Effect.map(Stream.runHead(stream), Option.getOrThrow)
    yield* local.Declared()
    const changed = yield* Effect.forkChild(first(ClientStreams.changes(client, undefined)))
    yield* Effect.sleep(100)
    const reply = yield* Effect.exit(remote.Reply())
    const change = yield* Fiber.join(changed)
    assert.strictEqual(change._tag, Exit.isSuccess(reply) ? "Applied" : "Missed")
    return {
      reply,
      change: change._tag === "Applied" ? Exit.succeed(change.reply) : reply,
      ...yield* Effect.all({
        localPayload: arrival(local.Put({ value: sent })),
        remotePayload: arrival(remote.Put({ value: sent })),
        queryPayload: arrival(remote.Ask({ value: sent })),
        error: Effect.exit(Effect.map(Effect.flip(remote.Fail()), (error) => Object(error).value)),
        result: Effect.exit(remote.Get()),
        localResult: Effect.exit(local.Declared()),
        watch: Effect.exit(first(ClientStreams.watch(client, { tag: "Get", payload: {}, options: undefined })))
      })
    }
  },
  Effect.scoped,
  inSteps
)

/** Stores a value as a state, and reads it before and after a restart from a snapshot. */
const store = Effect.fnUntraced(function*({ schema, sent }: Case, isInitial: boolean) {
  const { Cell, layer } = cellOf(Schema.NullOr(schema), isInitial ? sent : null, sent)
  const disk = MemoryStorage.makeDisk()
  const read = Cell.use(({ Get }) => Get())
  const run = <A, E>(effect: Effect.Effect<A, E, Effect.Services<typeof read> | Raft.Raft>) =>
    Effect.scoped(Effect.flatMap(start(layer, disk), (context) => Effect.provide(Effect.delay(effect, 1000), context)))
  const set = Cell.use(({ Set }) => Set()).pipe(Effect.tapCause(() => Effect.map(read, assert.isNull)))
  const live = yield* Effect.exit(run(
    Effect.andThen(isInitial ? Effect.void : set, read).pipe(
      Effect.tap(Raft.Raft.use((raft) => raft.snapshot))
    )
  ))
  return { live, restored: Exit.isFailure(live) ? live : Exit.succeed(yield* run(read)) }
}, inSteps)

describe("a union whose members share a JSON value", () => {
  const date = new Date(0)
  const members: ReadonlyArray<readonly [Codec, ...ReadonlyArray<unknown>]> = [
    [Schema.String, "1", " a", "NaN", "AQ==", "[]", date.toISOString()],
    [Schema.Trim, "a"],
    [Schema.BigInt, 1n],
    [Schema.Number, 1, Number.NaN],
    [Schema.FiniteFromString, 1],
    [Schema.BooleanFromBit, true],
    [Schema.Literal("1"), "1"],
    [Schema.Null, null],
    [Schema.OptionFromNullOr(Schema.Int), Option.none(), Option.some(1)],
    [Schema.Date, date],
    [Schema.DateFromMillis, date],
    [Schema.Uint8Array, Uint8Array.of(1)],
    [Schema.Json, "1", [], 0],
    [Schema.fromJsonString(Schema.Array(Schema.Int)), []]
  ]
  type Wrapper = readonly [name: string, (schema: Codec) => Codec, (value: unknown) => unknown]
  const wrappers: ReadonlyArray<Wrapper> = [
    ["a struct", (a) => Schema.Struct({ a }), (a) => ({ a })],
    ["an array", (a) => Schema.Array(a), (a) => [a]],
    ["a set", (a) => Schema.ReadonlySet(a), (a) => new Set([a])],
    ["a JSON string", (a) => Schema.fromJsonString(Schema.toCodecJson(a)), (a) => a]
  ]

  it.each(wrappers)("rejects exactly the payloads that Effect's codec changes, in or around %s", (_, wrap, valueOf) => {
    for (const [one, ...ones] of members) {
      for (const [other, ...others] of members) {
        for (const payload of [wrap(Schema.Union([one, other])), Schema.Union([wrap(one), wrap(other)])]) {
          const { decodeCommand, encodeCommand } = Codecs.make({ state: Schema.Null, commands: { Put: { payload } } })
          const json = Schema.toCodecJson(payload)
          for (const sent of [...ones, ...others].map(valueOf)) {
            const plain = Result.try(() => Schema.decodeSync(json)(Schema.encodeSync(json)(sent)))
            const logged = Result.try(() => encodeCommand("Put", sent))
            const label = inspect([[one, other].map((each) => members.findIndex(([is]) => is === each)), sent, logged])
            if (Result.isSuccess(logged)) assert.deepStrictEqual(decodeCommand(logged.success)[1], sent, label)
            else assert.isFalse(Result.isSuccess(plain) && isDeepStrictEqual(plain.success, sent), label)
          }
        }
      }
    }
  })

  it.effect("fails on every path that would change the value", () =>
    Effect.gen(function*() {
      const schema = Schema.Union([Schema.String, Schema.FiniteFromString])
      const { localResult, ...encoded } = yield* quiet(exchange({ schema, sent: 1, declared: 1 }))
      assert.deepStrictEqual(localResult, Exit.succeed(1))
      // An HTTP client does not get the message of an exception on the node.
      for (const [path, exit] of Object.entries(encoded)) {
        assert.match(String(exit), /payload/i.test(path) ? /would lose/ : /the node's log has its message/, path)
      }
    }))

  it("allows a member's own transformation to change a value", () => {
    const lower = SchemaGetter.toLowerCase()
    const name = Schema.String.pipe(Schema.decodeTo(Schema.String, { decode: lower, encode: lower }))
    const id = Schema.Union([Schema.BigInt, name])
    const { encode } = LosslessCodec.make(Schema.TaggedUnion({ A: { id, name }, B: {} }))
    assert.deepStrictEqual(encode({ _tag: "A", id: "X", name: "Y" }), { _tag: "A", id: "x", name: "y" })
  })

  it("allows an error with a cause and an undefined field", () => {
    const fields = { code: Schema.optional(Schema.NullOr(Schema.Int)), cause: Schema.optional(Schema.Defect()) }
    class Failed extends Schema.TaggedError<Failed>()("Failed", fields) {}
    const json = LosslessCodec.make(Failed).encode(new Failed({ code: undefined, cause: new Error("a") }))
    assert.deepStrictEqual(json, { _tag: "Failed", cause: { name: "Error", message: "a" } })
  })

  it.effect("does not turn an undefined optional field into null", () =>
    Effect.gen(function*() {
      const field = Schema.optional(Schema.NullOr(Schema.Int))
      const schema = Schema.Array(Schema.Struct({ a: field, b: field, c: Schema.Union([Narrow, Schema.Date]) }))
      const declared = [{ b: null, c: date }]
      const exits = yield* quiet(exchange({ schema, sent: [{ a: undefined, b: null, c: date }], declared }))
      for (const [path, exit] of Object.entries(exits)) assert.deepStrictEqual(exit, Exit.succeed(declared), path)
    }))
})

describe("a value of an overlapping union arrives whole, or the operation fails", () => {
  it.effect("between a node and its clients", () => holds(Seeds.amount(25, 25, 12), 0.4, exchange))

  it.effect("as the state after a command", () => holds(Seeds.amount(25, 25, 12), 0.4, (each) => store(each, false)))

  it.effect("as an initial state", () => holds(Seeds.amount(25, 25, 12), 0.4, (each) => store(each, true)))

  it.effect("in a ReplicatedRef", () =>
    holds(Seeds.amount(20, 20, 10), 0.3, ({ schema, sent }) => {
      class Ref extends ReplicatedRef.Service<Ref>()("test/Ref", { schema: Schema.NullOr(schema), initial: null }) {}
      return Effect.flatMap(start(Ref.layer), (context) => {
        const ref = Context.get(context, Ref)
        const set = Effect.tapCause(
          ReplicatedRef.set(ref, sent),
          () => Effect.map(ReplicatedRef.get(ref), assert.isNull)
        )
        return Effect.all({ ref: Effect.exit(Effect.andThen(Effect.delay(set, 1000), ReplicatedRef.get(ref))) })
      }).pipe(Effect.scoped, inSteps)
    }))

  it.effect("in migrations, snapshots of another version, and histories", () =>
    holds(Seeds.amount(120, 120, 40), 0.4, ({ declared, schema, sent }) => {
      const state = Schema.NullOr(schema)
      const json = Effect.sync(() => LosslessCodec.make(schema).encode(declared))
      let input: unknown
      const from = cellOf(Schema.Null, null, null, {
        migrations: [Replicated.migrateFrom(state, (old) => {
          input = old
          return null
        })]
      })
      const to = cellOf(state, null, null, { migrations: [Replicated.migrateFrom(Schema.Null, () => sent)] })
      const lines = History.lines(schema, Schema.Null)
      const written = Effect.sync(() => lines.encode([{ _tag: "Invoke", order: 0, at: 0, client: "c", action: sent }]))
      return Effect.all({
        snapshot: Effect.exit(Effect.flatMap(json, (each) => restore(cellOf(state, null), each))),
        migrationInput: Effect.exit(Effect.map(Effect.flatMap(json, (each) => restore(from, each)), () => input)),
        migrationResult: Effect.exit(restore(to, null)),
        history: Effect.exit(Effect.map(Effect.flatMap(written, lines.decode), ([event]) => Object(event).action))
      })
    }))
})

describe("an overlapping union", () => {
  it("keeps the declared fields of a newer version's reply, and rejects a value that fits no member", () => {
    assert.deepStrictEqual(LosslessCodec.make(Lists).decode([{ a: 1, b: 2, newer: 3 }]), [{ a: 1, b: 2 }])
    const { decode, encode } = LosslessCodec.make(Schema.Union([Wide, Schema.Struct({ a: Schema.Int, c: Schema.Int })]))
    for (const convert of [decode, encode]) assert.throws(() => convert({ a: 1, b: 2, c: 3 }), /would lose the field c/)
  })

  it("rejects a payload that the log would decode by the transformation of another member", () => {
    const decode = SchemaGetter.transform(({ a }: typeof Narrow.Type) => a)
    const toScalar = Narrow.pipe(
      Schema.decodeTo(Schema.Int, { decode, encode: SchemaGetter.transform((a) => ({ a })) })
    )
    const toWide = Narrow.pipe(Schema.decodeTo(Wide, {
      decode: SchemaGetter.transform(({ a }) => ({ a, b: 0 })),
      encode: SchemaGetter.forbidden(() => "is only decoded")
    }))
    for (const first of [toScalar, toWide]) {
      const payload = Schema.Union([first, Wide])
      const { acceptPayload, encodeCommand } = Codecs.make({ state: Schema.Null, commands: { Put: { payload } } })
      for (const admit of [acceptPayload, encodeCommand]) {
        assert.throws(() => admit("Put", { a: 1, b: 2 }), /would lose fields/)
      }
      assert.doesNotThrow(() => acceptPayload("Put", { a: 1 }))
    }
  })

  it("is not blamed for what the only matching member converts", () => {
    const cause = Object.assign(new Error("missing"), { code: "ENOENT" })
    const failure = Schema.Struct({ cause: Schema.Defect() })
    const nested = Schema.Struct({ ...failure.fields, lists: Lists })
    for (const [member, others] of [[failure, {}], [nested, { lists: [{ a: 1, b: 2 }] }]] as const) {
      const { decode, encode } = LosslessCodec.make(Schema.Union([Narrow, member]))
      assert.deepStrictEqual(decode(encode({ cause, ...others })), { cause: new Error("missing"), ...others })
    }
  })

  it.effect("keeps its fields in the URL parameters of a watch", () =>
    Effect.gen(function*() {
      const payload = Schema.Union([Narrow, Wide])
      class Sum extends Replicated.Service<Sum>()("test/Sum", {
        state: Schema.Null,
        commands: {},
        queries: { Get: Replicated.query({ payload, success: payload }) }
      }) {}
      const context = yield* start(Sum.toLayer(null, { Get: (_, sent) => sent }))
      const next = yield* EventSourceWatch.make(Sum, "Get", { a: "1", b: "2", other: "3" })
      assert.deepInclude(yield* Effect.provide(Effect.delay(next(""), 1000), context), { json: `{"a":1,"b":2}` })
    }).pipe(inSteps, quiet))

  it.effect("in an initial state prevents a bootstrap, but not the restart of an existing cluster", () =>
    Effect.gen(function*() {
      const { Cell, layer } = cellOf(Lists, [{ a: 1, b: 2 }])
      const disk = MemoryStorage.makeDisk()
      const rejected = yield* Effect.exit(
        Effect.scoped(start((options) => Replicated.node([Locks.layer, layer], options), disk))
      )
      assert.match(String(rejected), /initial state of test\/Cell would lose the field 0\.b/)
      yield* Effect.scoped(Effect.andThen(start(cellOf(Lists, [{ a: 1 }]).layer, disk), Effect.sleep(1000)))
      const context = yield* start(layer, disk)
      assert.deepStrictEqual(yield* Effect.delay(Context.get(context, Cell).Get(), 1000), [{ a: 1 }])
    }).pipe(inSteps, quiet))

  it.effect("in the initial state of an existing cluster is the same on live and restored members", () =>
    holds(60, 0, ({ schema, sent }) =>
      Effect.gen(function*() {
        const { machine } = cellOf(schema, sent).layer
        const [live, before, after] = [yield* machine, yield* machine, yield* machine]
        const agreed = live.abilities ?? []
        yield* before.restore(yield* live.snapshot)
        yield* agree(live, agreed)
        yield* after.restore(yield* live.snapshot)
        for (const restored of [before, after]) {
          yield* agree(restored, agreed)
          assert.deepStrictEqual(contentOf(yield* get(restored)), contentOf(yield* get(live)))
        }
        return {}
      })))

  it.effect("in an initial state only causes a warning if it loses its type but no field", () =>
    Effect.gen(function*() {
      class Point extends Schema.Class<Point>("Point")(Narrow.fields) {}
      const { Cell, layer } = cellOf(Schema.Union([Narrow, Point]), new Point({ a: 1 }))
      const logged: Array<string> = []
      const context = yield* Effect.provide(start(layer), Logs.into(logged))
      const state = yield* Effect.delay(Context.get(context, Cell).Get(), 1000)
      assert.deepStrictEqual(state, { a: 1 })
      assert.notInstanceOf(state, Point)
      assert.match(logged.join(), /initial state of test\/Cell .*would lose the type/)
    }).pipe(inSteps))

  it.effect("keeps its fields beside a collection when normalization starts", () =>
    Effect.gen(function*() {
      const state = Schema.Struct({ list: Schema.Array(Schema.Int), union: Schema.Union([Narrow, Wide]) })
      const { layer } = cellOf(state, { list: [], union: { a: 1, b: 2 } })
      const machine = yield* layer.machine
      yield* agree(machine, machine.abilities ?? [])
      assert.deepStrictEqual(yield* get(machine), { list: [], union: { a: 1, b: 2 } })
    }))
})
