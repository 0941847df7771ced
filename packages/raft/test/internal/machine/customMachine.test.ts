/** Most tests run a node with a state machine that has the whole log, or is a part with or without an apply queue. */
import { assert, describe, it } from "@effect/vitest"
import { Cause, Context, Effect, Latch, Layer, Stream } from "effect"
import { Locks, MemoryNetwork, MemoryStorage, Part, Raft, RaftConfig, Replicated, StateMachine } from "effect-raft"
import * as BorrowedPayloads from "effect-raft/shared/BorrowedPayloads"
import { Failed, Storage, StorageError } from "effect-raft/Storage"
import { TestClock } from "effect/testing"
import * as Logs from "../../../../../test/fixtures/Logs.ts"
import { settle } from "../../../../../test/fixtures/VirtualTime.ts"
import * as CustomMachine from "../../../src/internal/machine/customMachine.ts"

type Machine = StateMachine.StateMachine["Service"]

class Access extends Context.Service<Access, Part.Access>()("test/Access") {}

const forms = ["whole", "lone part", "queued part"] as const

const nodeOf = (form: typeof forms[number], machine: Machine) => {
  const options = { id: "n1", bootstrap: { members: [{ id: "n1", address: "n1" }] } }
  if (form === "whole") {
    const node = Layer.provide(Raft.layer(options), Layer.succeed(StateMachine.StateMachine, machine))
    return Layer.provideMerge(Layer.effect(Access, Raft.Raft), node)
  }
  const open = Effect.succeed({ machine, connect: (client: Part.Access) => Effect.succeed({ client }) })
  const part = Part.make({ id: "test/Part", provides: Access, open })
  return form === "lone part" ? part(options) : Replicated.node([Locks.layer, part], options)
}

const start = Effect.fnUntraced(function*(
  form: typeof forms[number],
  machine: Machine,
  { disk = MemoryStorage.makeDisk(), wrap = (storage: Storage["Service"]) => storage } = {}
) {
  const warnings: Array<string> = []
  const services = yield* Layer.build(Layer.provide(nodeOf(form, machine), [
    Layer.effect(Storage, Effect.map(MemoryStorage.make(disk), wrap)),
    Layer.provide(MemoryNetwork.layerTransport, MemoryNetwork.layer()),
    RaftConfig.layer({ shutdownTimeout: 0, requestTimeout: 100_000 }),
    Logs.into(warnings, "Warn")
  ]))
  const raft = Context.get(services, Raft.Raft)
  const access = Context.get(services, Access)
  const propose = (...commands: ReadonlyArray<string>) =>
    settle(Effect.forEach(commands, (command) => access.propose(command), { concurrency: "unbounded" }), 10)
  const alarms = Effect.map(raft.status, ({ alarms }) => alarms.map(({ kind, message }) => `${kind}: ${message}`))
  return { access, alarms, propose, raft, warnings }
})

const empty: Machine = {
  apply: (commands) => Effect.succeed(commands.map(() => undefined)),
  read: () => Effect.void,
  snapshot: Effect.succeed(Stream.make(Uint8Array.of(1))),
  restore: (chunks) => Stream.runDrain(chunks)
}

const replying = (reply: (command: StateMachine.Command) => unknown): Machine => ({
  ...empty,
  apply: (commands) => Effect.sync(() => commands.map(reply))
})

const failureOf = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.map(Effect.flip(Effect.sandbox(effect)), Cause.pretty)

describe.each(forms)("a state machine (%s)", (form) => {
  it.effect("may overwrite and transfer each payload without changing the log", () =>
    Effect.gen(function*() {
      const disk = MemoryStorage.makeDisk()
      const seen: Array<string> = []
      const machine = replying(({ payload }) => {
        seen.push(new TextDecoder().decode(new Uint8Array(payload.buffer)))
        structuredClone(payload.fill(0), { transfer: [payload.buffer as ArrayBuffer] })
      })
      for (const commands of [["a", "bc"], ["d"]]) {
        yield* Effect.scoped(Effect.flatMap(start(form, machine, { disk }), ({ propose }) => propose(...commands)))
      }
      assert.deepStrictEqual(seen, ["a", "bc", "a", "bc", "d"])
    }))

  it.effect("may overwrite the commands of its admission check", () =>
    Effect.gen(function*() {
      const overwrite = (command: Uint8Array | string) => void (typeof command === "string" || command.fill(0))
      const checkFor = () => ({ isUniform: false, obstacle: overwrite, fallback: overwrite })
      const { propose } = yield* start(form, { ...replying(({ payload }) => payload[0]), checkFor })
      assert.deepStrictEqual(yield* propose("a", "b"), [97, 98])
    }))

  it.effect("gets views of the log if it has declared that it only borrows them", () =>
    Effect.gen(function*() {
      const machine = replying(({ payload }) => payload.buffer.byteLength > payload.length)
      const { propose } = yield* start(form, BorrowedPayloads.suffice.attach(machine, true))
      assert.deepStrictEqual(yield* propose("a", "b"), [true, true])
    }))

  it.effect.each([
    { name: "throws before it returns an effect", read: () => Effect.succeed(JSON.parse("{")), text: "SyntaxError" },
    { name: "is an async function", read: (async () => {}) as never, text: "`read` must return an effect" }
  ])("fails only the query if `read` $name", ({ read, text }) =>
    Effect.gen(function*() {
      const { access, propose } = yield* start(form, { ...replying(() => "applied"), read })
      assert.include(Cause.pretty(yield* settle(Effect.flip(Effect.sandbox(access.read("all"))), 10)), text)
      assert.deepStrictEqual(yield* propose("a"), ["applied"])
    }))

  it.effect("may be a proxy that has no keys", () =>
    Effect.gen(function*() {
      const machine = replying(() => "applied")
      const { propose } = yield* start(form, new Proxy({} as Machine, { get: (_, key) => Reflect.get(machine, key) }))
      assert.deepStrictEqual(yield* propose("a"), ["applied"])
    }))

  it.effect("may transfer the chunks of a restore, and gets no command until a promise from it has settled", () =>
    Effect.gen(function*() {
      const disk = MemoryStorage.makeDisk()
      yield* Effect.scoped(Effect.gen(function*() {
        const { propose, raft } = yield* start(form, empty, { disk })
        yield* propose("a")
        yield* settle(raft.snapshot)
      }))
      const restored = Promise.withResolvers<void>()
      const seen: Array<unknown> = []
      const restore: Machine["restore"] = (chunks) =>
        // @effect-diagnostics-next-line promiseInEffectSuccess:off
        Effect.map(Stream.runCollect(chunks), async ([chunk]) => {
          const buffer = chunk!.buffer as ArrayBuffer
          seen.push(...new Uint8Array(structuredClone(buffer, { transfer: [buffer] })))
          await restored.promise
          seen.push("restored")
        })
      const { propose } = yield* start(form, { ...replying(() => seen.push("applied")), restore }, { disk })
      yield* Effect.forkChild(Effect.delay(Effect.sync(restored.resolve), 3000))
      yield* propose("b")
      assert.deepStrictEqual(seen, [1, "restored", "applied"])
    }))

  it.effect("may refill one buffer for its snapshot, although the storage keeps the chunks", () =>
    Effect.gen(function*() {
      const buffer = new Uint8Array(1)
      const chunks = Stream.mapEffect(Stream.make(7, 8, 9), (byte) => Effect.sync(() => buffer.fill(byte)))
      const kept: Array<Uint8Array> = []
      const wrap = (storage: Storage["Service"]): Storage["Service"] => ({
        ...storage,
        takeSnapshot: (index, bytes) =>
          storage.takeSnapshot(index, Stream.map(bytes, (each) => (kept.push(each), each)))
      })
      const { propose, raft } = yield* start(form, { ...empty, snapshot: Effect.succeed(chunks) }, { wrap })
      yield* propose("a")
      yield* settle(raft.snapshot)
      assert.includeMembers(kept.map((chunk) => chunk.at(-1)), [7, 8, 9])
    }))

  it.effect("gets no snapshot whose chunks are not bytes", () =>
    Effect.gen(function*() {
      const snapshot = Effect.succeed(Stream.make(Uint32Array.of(70_000) as never))
      const { propose, raft, warnings } = yield* start(form, { ...empty, snapshot })
      yield* propose("a")
      yield* settle(Effect.flip(raft.snapshot), 100)
      assert.include(warnings.join(), "must be a Uint8Array")
    }))

  it.effect("may be an instance of a class", () =>
    Effect.gen(function*() {
      class Count {
        #count = 0
        apply(commands: ReadonlyArray<StateMachine.Command>) {
          return Effect.sync(() => commands.map(() => ++this.#count))
        }
        read() {
          return Effect.succeed(this.#count)
        }
        get snapshot() {
          return Effect.succeed(Stream.make(Uint8Array.of(this.#count)))
        }
        restore<E>(chunks: Stream.Stream<Uint8Array, E>) {
          return Stream.runForEach(chunks, ([count]) => Effect.sync(() => this.#count = count!))
        }
        get unrelated() {
          return assert.fail("the node has read a getter that is not its own")
        }
      }
      const disk = MemoryStorage.makeDisk()
      yield* Effect.scoped(Effect.gen(function*() {
        const { propose, raft } = yield* start(form, new Count(), { disk })
        yield* propose("a", "b")
        yield* settle(raft.snapshot)
      }))
      const { access, propose } = yield* start(form, new Count(), { disk })
      assert.deepStrictEqual([yield* propose("c"), yield* settle(access.read("count"))], [[3], 3])
    }))

  it.effect.each([
    { name: "a wrapped promise", reply: { popped: new Promise(() => {}) } },
    { name: "a tagged error", reply: new StateMachine.SnapshotUnavailable({ reason: "a reply" }) }
  ])("may reply with $name", ({ reply }) =>
    Effect.gen(function*() {
      const { propose } = yield* start(form, replying(() => reply))
      assert.strictEqual((yield* propose("a"))[0], reply)
    }))

  it.effect("does not start with a mistake", () =>
    Effect.gen(function*() {
      assert.include(yield* failureOf(start(form, { ...empty, wake: () => {} })), "lacks `due`")
    }))

  it.effect("has each snapshot stream closed, although the storage does not read it", () =>
    Effect.gen(function*() {
      const views = { opened: 0, closed: 0 }
      const snapshot = Effect.sync(() => {
        views.opened++
        return Stream.ensuring(Stream.make(Uint8Array.of(1)), Effect.sync(() => views.closed++))
      })
      const takeSnapshot = () =>
        Effect.fail(
          new StorageError({ reason: new Failed({ operation: "create", path: "snapshot", cause: "no room" }) })
        )
      const wrap = (storage: Storage["Service"]) => ({ ...storage, takeSnapshot })
      const { propose, raft } = yield* start(form, { ...empty, snapshot }, { wrap })
      yield* propose("a")
      yield* settle(Effect.flip(raft.snapshot), 100)
      assert.isAbove(views.opened, 0)
      assert.strictEqual(views.closed, views.opened)
    }))

  it.effect.each([
    { hangs: "apply", text: /has not finished entry \d+ within 30 seconds, and its later commands/ },
    { hangs: "read", text: /has not finished a query/ },
    { hangs: "snapshot", text: /has not finished its `snapshot` effect/ },
    { hangs: "stream", text: /the next chunk of its snapshot within 30 seconds, and the log is not compacted/ }
  ])("raises an alarm for as long as its $hangs hangs", ({ hangs, text }) =>
    Effect.gen(function*() {
      const latch = Latch.makeUnsafe(true)
      const during = <A>(call: string, effect: Effect.Effect<A>) => call === hangs ? latch.whenOpen(effect) : effect
      const { access, alarms, propose, raft } = yield* start(form, {
        ...empty,
        apply: (commands) => during("apply", empty.apply(commands)),
        read: () => during("read", Effect.void),
        snapshot: during(
          "snapshot",
          Effect.succeed(Stream.fromEffect(during("stream", Effect.succeed(Uint8Array.of(1)))))
        )
      })
      yield* propose("a")
      yield* latch.close
      yield* Effect.forkChild(Effect.all([access.propose("b"), access.read("all"), raft.snapshot]))
      yield* TestClock.adjust(29_000)
      assert.deepStrictEqual(yield* alarms, [])
      yield* TestClock.adjust(3000)
      assert.match((yield* alarms).join(), new RegExp(`^stuck: .*${text.source}`))
      yield* latch.open
      yield* TestClock.adjust(1000)
      assert.deepStrictEqual(yield* alarms, [])
    }))

  it.effect("raises an alarm if its restore stops reading, but not while it reads slowly", () =>
    Effect.gen(function*() {
      const disk = MemoryStorage.makeDisk()
      const snapshot = Effect.succeed(Stream.make(new Uint8Array(3)))
      yield* Effect.scoped(Effect.gen(function*() {
        const { propose, raft } = yield* start(form, { ...empty, snapshot }, { disk })
        yield* propose("a")
        yield* settle(raft.snapshot)
      }))
      const wrap = (storage: Storage["Service"]): Storage["Service"] => ({
        ...storage,
        readSnapshot: (...range) => Effect.delay(storage.readSnapshot(...range), 40_000)
      })
      const isRead = Latch.makeUnsafe()
      const restore: Machine["restore"] = (chunks) =>
        Stream.runForEach(chunks, () => Effect.sleep(20_000)).pipe(
          Effect.andThen(isRead.open),
          Effect.andThen(Effect.never)
        )
      const { alarms } = yield* start(form, { ...empty, restore }, { disk, wrap })
      while (!isRead.isOpen()) {
        yield* TestClock.adjust(5000)
        assert.deepStrictEqual(yield* alarms, [])
      }
      yield* TestClock.adjust(31_000)
      assert.match((yield* alarms).join(), /^stuck: .*has not finished a step of restoring a snapshot/)
    }))
})

describe("the replies to a batch", () => {
  const batch = [1, 2, 3].map((index) => ({ position: { term: 1, index }, payload: new Uint8Array(0) }))
  const applyWith = (replies: unknown) =>
    Effect.flatMap(
      CustomMachine.adopt({ ...empty, apply: () => Effect.succeed(replies as never) }, undefined),
      ({ machine }) => machine.apply(batch)
    )

  it.effect("end at the first unsupported command, after which no other may be applied", () =>
    Effect.gen(function*() {
      const unsupported = new StateMachine.CommandUnsupported({ detail: "upgrade this node" })
      assert.deepStrictEqual(yield* applyWith([1, unsupported]), [1, unsupported])
      assert.deepStrictEqual(yield* applyWith([1, unsupported, unsupported]), [1, unsupported])
      assert.include(yield* failureOf(applyWith([1, unsupported, 3])), "has continued after a command")
    }))

  it.effect("must be finished", () =>
    Effect.gen(function*() {
      for (const reply of [new Promise(() => {}), Effect.sync(() => {}), (function*() {})()]) {
        assert.include(yield* failureOf(applyWith([1, reply, 3])), "wrap it in an object")
      }
    }))

  it.effect("are not changed if the state machine reuses its array", () =>
    Effect.gen(function*() {
      const own = [1, 2, 3]
      const replies = yield* applyWith(own)
      own.length = 0
      assert.deepStrictEqual(replies, [1, 2, 3])
    }))

  it.effect("must not be a promise", () =>
    Effect.gen(function*() {
      const cause = yield* Effect.flip(Effect.sandbox(applyWith(Promise.resolve([1, 2, 3]))))
      assert.include(Cause.pretty(cause), "wait for it with Effect.promise")
    }))
})

describe("adopt", () => {
  const functions = { apply: () => {}, read: () => {} }
  const timers = { due: () => Number.POSITIVE_INFINITY, wake: () => {} }
  const disk = { bind: () => Effect.void, position: Effect.succeed({ term: 0, index: 0 }), reset: Effect.void }
  const adopt = (members: object, passed: object = {}) =>
    CustomMachine.adopt({ ...StateMachine.make({ ...functions, ...passed }), ...members }, "test/Part")

  it.effect.each([
    { name: "timers that `make` has omitted", members: {}, passed: timers, text: "`wake` is never called" },
    { name: "a disk that `make` has omitted", members: {}, passed: { disk }, text: "`disk` is never called" },
    { name: "an async `wake`", members: { ...timers, wake: async () => {} }, text: "`wake` must be synchronous" },
    { name: "a generator as `wake`", members: { ...timers, *wake() {} }, text: "`wake` must be synchronous" },
    { name: "an async `due`", members: { ...timers, due: async () => 0 }, text: "`due` must be synchronous" },
    { name: "a lone `wake`", members: { wake: timers.wake }, text: "the state machine has `wake` but lacks `due`" },
    { name: "a lone `due`", members: { due: timers.due }, text: "the state machine has `due` but lacks `wake`" },
    ...Object.keys(disk).map((key) => ({
      name: `a disk without ${key}`,
      members: { disk: { ...disk, [key]: undefined } },
      text: "`disk` needs"
    })),
    { name: "a function as `reset`", members: { disk: { ...disk, reset: () => Effect.void } }, text: "`disk` needs" },
    { name: "something else as `disk`", members: { disk: new Map() }, text: "`disk` needs" }
  ])("refuses $name", ({ members, text, ...row }) =>
    Effect.gen(function*() {
      assert.include(yield* failureOf(adopt(members, "passed" in row ? row.passed : {})), `test/Part: ${text}`)
    }))

  it.effect("accepts members that were added to the result of `make`, and other uses of their names in its argument", () =>
    Effect.gen(function*() {
      assert.isDefined((yield* adopt({ ...timers, disk }, { ...timers, disk })).machine.wake)
      assert.isUndefined((yield* adopt({}, { wake: () => {}, disk: new Map() })).machine.wake)
    }))

  it.effect("calls no getter of a disk before `bind`", () =>
    Effect.gen(function*() {
      class Unbound {
        readonly bind = disk.bind
        readonly reset = disk.reset
        get position() {
          return assert.fail("the database is not open")
        }
      }
      assert.isDefined((yield* adopt({ disk: new Unbound() })).machine.disk)
    }))

  it.effect("makes a timer throw if it returns a promise or an effect", () =>
    Effect.gen(function*() {
      const { machine } = yield* adopt({ due: () => Promise.resolve(0), wake: () => Effect.sync(() => {}) })
      assert.throws(() => machine.due?.([]), /`due` must be synchronous/)
      assert.throws(() => machine.wake?.(0, []), /`wake` must be synchronous/)
    }))
})
