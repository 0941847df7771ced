import { assert, describe, it } from "@effect/vitest"
import { Cause, Effect, Exit, Iterable, Ref, Stream } from "effect"
import { StateMachine } from "effect-raft"

const commands = (...values: ReadonlyArray<number>) =>
  values.map((value, at) => ({ position: { term: 1, index: at + 1 }, payload: Uint8Array.of(value) }))

const bytesOf = (stream: Stream.Stream<Uint8Array>) =>
  Effect.map(Stream.runCollect(stream), (chunks) => chunks.flatMap((chunk) => [...chunk]))

describe("make", () => {
  it.effect.each(["make", "makeBatched"] as const)(
    "calls the methods of the object itself (%s)",
    (name) =>
      Effect.gen(function*() {
        class Sum {
          #sum = 0
          add({ payload }: StateMachine.Command) {
            return this.#sum += payload[0]!
          }
          read() {
            return this.#sum
          }
          snapshot() {
            return Uint8Array.of(this.#sum)
          }
          restore([sum]: Uint8Array) {
            this.#sum = sum!
          }
          keep() {
            return { form: `${this.#sum}`, bytes: () => [] }
          }
        }
        class Single extends Sum {
          apply(command: StateMachine.Command) {
            return this.add(command)
          }
        }
        class Batched extends Sum {
          apply(batch: ReadonlyArray<StateMachine.Command>) {
            return batch.map((command) => this.add(command))
          }
        }
        const machine = name === "make" ? StateMachine.make(new Single()) : StateMachine.makeBatched(new Batched())
        yield* machine.restore(Stream.make(Uint8Array.of(10)))
        assert.deepStrictEqual(yield* machine.apply(commands(1, 2)), [11, 13])
        const snapshot = yield* Effect.flatMap(machine.snapshot, bytesOf)
        assert.deepStrictEqual([yield* machine.read("sum", 2), snapshot, machine.keep?.()?.form], [13, [13], "13"])
      })
  )

  it.effect("applies nothing after an unsupported command", () =>
    Effect.gen(function*() {
      const seen: Array<number> = []
      const unsupported = new StateMachine.CommandUnsupported({ detail: "upgrade" })
      const machine = StateMachine.make({
        apply: ({ payload: [value] }) => value === 0 ? unsupported : seen.push(value!),
        read: () => {}
      })
      assert.deepStrictEqual([yield* machine.apply(commands(1, 0, 2)), seen], [[1, unsupported], [1]])
    }))

  const later = {
    promise: (run: () => unknown) => Promise.resolve().then(run),
    effect: (run: () => unknown) => Effect.map(Effect.yieldNow, run)
  }

  it.effect.each(["promise", "effect"] as const)(
    "finishes each %s before the next command",
    (form) =>
      Effect.gen(function*() {
        let sum = 0
        const unsupported = new StateMachine.CommandUnsupported({ detail: "upgrade" })
        const apply = ({ payload: [value] }: StateMachine.Command) => {
          const before = sum
          return later[form](() => value === 0 ? unsupported : sum = before + value!)
        }
        const machine = StateMachine.make({ apply, read: () => {} })
        assert.deepStrictEqual([yield* machine.apply(commands(1, 2, 0, 4)), sum], [[1, 3, unsupported], 3])
      })
  )

  it.effect("dies if the promise or the effect of a command fails, but passes on an exit", () =>
    Effect.gen(function*() {
      const outcomeOf = (apply: () => unknown) =>
        Effect.exit(StateMachine.make({ apply, read() {} }).apply(commands(1)))
      assert.deepStrictEqual(yield* outcomeOf(() => Promise.reject("no room")), Exit.die("no room"))
      assert.deepStrictEqual(yield* outcomeOf(() => Effect.failSync(() => "no room")), Exit.die("no room"))
      assert.deepStrictEqual(yield* outcomeOf(() => Exit.fail("taken")), Exit.succeed([Exit.fail("taken")]))
    }))

  it.effect.each([Exit.succeed, Exit.fail, Exit.die])(
    "takes a CommandUnsupported or a CommandFailed out of an Exit: %#",
    (wrap) =>
      Effect.gen(function*() {
        const failed = new StateMachine.CommandFailed({ command: "add", defect: "bug" })
        const unsupported = new StateMachine.CommandUnsupported({ detail: "upgrade" })
        const apply = ({ payload: [value] }: StateMachine.Command) => wrap([unsupported, failed, 2][value!])
        const replies = yield* StateMachine.make({ apply, read() {} }).apply(commands(2, 1, 0, 2))
        assert.deepStrictEqual(replies, [wrap(2), failed, unsupported])
      })
  )

  it.effect("finishes the promise or the effect of a batch", () =>
    Effect.gen(function*() {
      for (const apply of [async () => [1], () => Effect.sync(() => [1]), () => Effect.succeed([1])]) {
        assert.deepStrictEqual(yield* StateMachine.makeBatched({ apply, read() {} }).apply(commands(1)), [1])
      }
    }))

  it("refuses a generator function as `apply`", () =>
    assert.throws(() => StateMachine.make({ *apply() {}, read() {} }), /`apply` must not be a generator function/))

  it.effect("passes the cluster time to a query", () =>
    Effect.gen(function*() {
      const machine = StateMachine.make({ apply: () => {}, read: (_query, applied, now) => [applied, now] })
      assert.deepStrictEqual(yield* machine.read("time", 4, 900), [4, 900])
    }))
})

describe("the snapshot of make", () => {
  const machineWith = (state: Uint8Array, snapshot: () => Uint8Array | Iterable<Uint8Array>) =>
    StateMachine.make({ apply: () => state.fill(9), read: () => {}, snapshot, restore: () => {} })

  const copied: Record<string, (state: Uint8Array) => () => Uint8Array | Iterable<Uint8Array>> = {
    "the live buffer": (state) => () => state,
    "an array of views": (state) => () => [state.subarray(0, 1), state.subarray(1)],
    "a lazy iterator": (state) => () => Iterable.map(state, (byte) => Uint8Array.of(byte)),
    "a generator function that refills one chunk": (state) =>
      function*() {
        const chunk = new Uint8Array(1)
        for (const byte of state) yield chunk.fill(byte)
      }
  }

  it.effect.each(Object.keys(copied))("excludes later commands if it is %s", (name) =>
    Effect.gen(function*() {
      const state = Uint8Array.of(1, 2, 3)
      const machine = machineWith(state, copied[name]!(state))
      const stream = yield* machine.snapshot
      yield* machine.apply(commands(0))
      assert.deepStrictEqual(yield* bytesOf(stream), [1, 2, 3])
    }))

  it.effect("copies many small chunks without yielding after each", () =>
    Effect.gen(function*() {
      let turns = 0
      yield* Effect.forkChild(Effect.forever(Effect.map(Effect.yieldNow, () => turns++), { disableYield: true }))
      const chunks = Array.from({ length: 20_000 }, (_, at) => Uint8Array.of(at))
      const stream = yield* machineWith(new Uint8Array(0), () => chunks).snapshot
      assert.isBelow(turns, 20)
      assert.deepStrictEqual(yield* bytesOf(stream), chunks.map(([byte]) => byte))
    }))

  it.effect.each([
    { name: "a promise", result: Promise.resolve(Uint8Array.of(1)) },
    { name: "an array of wider numbers", result: Uint32Array.of(70_000) },
    { name: "an array of such arrays", result: [Uint32Array.of(70_000)] },
    { name: "a string", result: "[]" },
    { name: "an array of strings", result: ["[]"] }
  ])("fails with advice if it is $name", ({ result }) =>
    Effect.gen(function*() {
      const machine = machineWith(new Uint8Array(0), () => result as never)
      const exit = yield* Effect.exit(Effect.flatMap(machine.snapshot, bytesOf))
      assert.include(Exit.isFailure(exit) ? Cause.pretty(exit.cause) : "", "must return a Uint8Array")
    }))
})

describe("the restore of make", () => {
  const restore = (restore: (bytes: Uint8Array) => void) =>
    StateMachine.make({ apply: () => {}, read: () => {}, restore }).restore(Stream.make(Uint8Array.of(7)))

  it.effect("is awaited if it returns a promise, and run if it returns an effect", () =>
    Effect.gen(function*() {
      let state = 0
      yield* restore(async ([value]) => void (state = await Promise.resolve(value!).then((each) => each + 1)))
      const ref = yield* Ref.make(0)
      yield* restore(([value]) => Ref.set(ref, value!))
      assert.deepStrictEqual([state, yield* Ref.get(ref)], [8, 7])
    }))

  it.effect("dies with the reason of a rejected promise", () =>
    Effect.gen(function*() {
      const unsupported = new StateMachine.SnapshotUnsupported({ detail: "upgrade" })
      assert.deepStrictEqual(yield* Effect.exit(restore(() => Promise.reject(unsupported))), Exit.die(unsupported))
    }))

  it("is refused if it is a generator function, whose body would never run", () =>
    assert.throws(() => restore(function*() {}), /must not be a generator function/))

  it.effect("may return a state that is a generator", () => restore(() => (function*() {})()))

  const unsupported = new StateMachine.SnapshotUnsupported({ detail: "upgrade" })

  it.effect.each([
    { name: "Effect.fail", result: Effect.fail(unsupported) },
    { name: "Effect.die", result: Effect.die(unsupported) },
    { name: "a SnapshotUnsupported", result: unsupported },
    { name: "a promise of an effect that fails", result: Promise.resolve(Effect.failSync(() => unsupported)) }
  ])(
    "dies if it returns $name",
    ({ result }) =>
      Effect.map(Effect.exit(restore(() => result)), (exit) => assert.deepStrictEqual(exit, Exit.die(unsupported)))
  )
})

describe("a position", () => {
  it.each([{ term: 3, index: 41 }, { term: 2 ** 40, index: 2 ** 45 + 0.5 }])(
    "survives its encoding (%j)",
    (position) => assert.deepStrictEqual(StateMachine.decodePosition(StateMachine.encodePosition(position)), position)
  )

  it("is that of an empty state if none is stored", () => {
    for (const none of [undefined, null]) {
      assert.deepStrictEqual(StateMachine.decodePosition(none), { term: 0, index: 0 })
    }
  })

  it.each(["", "41", "3:", "3:41.25", "3:-1", "3:41\n"])(
    "is not guessed from %j",
    (text) => assert.throws(() => StateMachine.decodePosition(text), /is not the result of encodePosition/)
  )
})

describe("onDisk", () => {
  it("passes the position to the `wake` of a class, and throws if a wrapper has dropped it", () => {
    class Store {
      readonly positions: Array<unknown> = []
      readonly disk = { bind: () => Effect.void, position: Effect.succeed({ term: 0, index: 0 }), reset: Effect.void }
      readonly snapshot = StateMachine.noSnapshots.snapshot
      readonly restore = StateMachine.noSnapshots.restore
      readonly apply = () => Effect.succeed([])
      readonly read = () => Effect.void
      wake(_now: number, _agreed: unknown, position: { readonly index: number }) {
        this.positions.push(position.index)
      }
    }
    const store = new Store()
    const machine = StateMachine.onDisk(store)
    machine.wake?.(0, [], { term: 1, index: 1.5 })
    assert.throws(() => machine.wake?.(0, []), /must pass on all three arguments/)
    assert.deepStrictEqual([store.positions, StateMachine.hasSnapshots(machine)], [[1.5], false])
  })
})
