/** Tests an outbox whose `next` is not a plain watch, and items that `done` does not remove. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Exit, Latch, Layer, Logger, Schedule, Schema, Scope, Stream } from "effect"
import { Locks, MemoryNetwork, MemoryStorage, Outbox, type Raft, RaftError, Replicated } from "effect-raft"

class Mails extends Replicated.Service<Mails>()("app/Mails", {
  state: Schema.Array(Schema.String),
  commands: {
    Add: Replicated.command({ payload: { items: Schema.Array(Schema.String) } }),
    Sent: Replicated.command({ payload: { item: Schema.String } }),
    /** Records a failed attempt in the first item. */
    Failed: Replicated.command({})
  },
  queries: {
    Next: Replicated.query({ success: Schema.NullOr(Schema.String) }),
    Batch: Replicated.query({ success: Schema.Array(Schema.String) }),
    Sender: Replicated.query({ success: Schema.String })
  }
}) {
  static readonly layer = Mails.toLayer([], {
    Add: (mails, { items }) => [[...mails, ...items], undefined],
    Sent: (mails, { item }) => [mails[0] === item ? mails.slice(1) : mails, undefined],
    Failed: (mails) => [mails.map((mail, index) => index === 0 ? `${mail}!` : mail), undefined],
    Next: (mails) => mails[0] ?? null,
    Batch: (mails) => mails.slice(0, 1),
    Sender: () => "shop"
  })
}

const layer = (options: Raft.Options) => Replicated.node([Mails.layer, Locks.layer], options)
const watch = Replicated.watch(Mails, "Next")
const remove = (item: string) => Mails.use(({ Sent }) => Sent({ item: item.replace(".", "") }))

/** Runs an outbox for 30 seconds, and returns the item of each attempt. */
const run = Effect.fnUntraced(
  function*(
    items: ReadonlyArray<string>,
    parts: {
      readonly next?: Stream.Stream<string | null, unknown, Mails>
      readonly work?: (item: string) => Effect.Effect<unknown, unknown, Mails>
      readonly done?: (item: string) => Effect.Effect<unknown, unknown, Mails>
    },
    options?: Outbox.Options<string, unknown>
  ) {
    const attempts: Array<string> = []
    const execute = (item: string) =>
      Effect.suspend(() => {
        // Sleep once there are too many, so that a loop without a delay ends.
        return attempts.push(item) > 100 ? Effect.never : parts.work?.(item) ?? Effect.void
      })
    const { done = remove, next = watch } = parts
    const outbox = Layer.launch(Outbox.make({ name: "mails", next, execute, done, ...options }))
    const program = Effect.andThen(Mails.use(({ Add }) => Add({ items })), Effect.timeoutOption(outbox, "30 seconds"))
    yield* TestCluster.scenario(layer, (cluster) => cluster.leader.run(program), {
      config: { electionTimeout: 2000, heartbeatInterval: 500 }
    })
    return attempts
  },
  Effect.provide(Logger.layer([]))
)

const fixed = Stream.make("x", "x", "y").pipe(Stream.rechunk(1))
const sender = Replicated.watch(Mails, "Sender")
const batches = Stream.flattenIterable(Replicated.watch(Mails, "Batch"))
const dotted = <E, R>(items: Stream.Stream<string | null, E, R>) => Stream.map(items, (item) => item && `${item}.`)
const slowly = <E, R>(items: Stream.Stream<string | null, E, R>) => Stream.tap(items, () => Effect.sleep(300))

it.effect.each([
  { name: "a finite stream", next: fixed, expected: "xxy" },
  { name: "a stream followed by a watch", next: Stream.concat(fixed, watch), expected: "xxyaab" },
  { name: "a mapped watch", next: Stream.map(watch, (item) => item), expected: "aab" },
  {
    name: "a watch that changes its results",
    next: Stream.map(watch, (item) => item && `${item}.`),
    expected: "a.a.b."
  },
  { name: "a watch with a slow operator", next: slowly(watch), expected: "aab" },
  { name: "two zipped watches", next: Stream.zipLatestWith(slowly(watch), sender, (item) => item), expected: "aab" },
  { name: "a slow watch and another source", next: Stream.merge(slowly(watch), fixed), expected: "xxyaab" },
  {
    name: "a zipped watch without nulls",
    next: Stream.zipLatestWith(Stream.filter(watch, (item) => item !== null), sender, (item) => item),
    expected: "aab"
  },
  { name: "a zipped watch of lists", next: Stream.zipLatestWith(batches, sender, (item) => item), expected: "aab" },
  {
    name: "a source that is zipped with a watch",
    next: Stream.zipLatestWith(Stream.concat(Stream.make("x"), Stream.never), sender, (item) => item),
    expected: "x"
  },
  { name: "a deduplicated watch", next: Stream.changes(watch), expected: "aab" },
  { name: "a mapped, buffered watch", next: dotted(Stream.buffer(watch, { capacity: 4 })), expected: "a.a.b." },
  { name: "a mapped, merged watch of lists", next: Stream.merge(dotted(batches), Stream.never), expected: "a.a.b." },
  {
    name: "a mapped, zipped watch",
    next: Stream.zipLatestWith(dotted(watch), sender, (item) => item),
    expected: "a.a.b."
  },
  { name: "a mapped, debounced watch", next: Stream.debounce(dotted(watch), 100), expected: "a.a.b." },
  { name: "a watch that is switched", next: Stream.switchMap(dotted(watch), Stream.succeed), expected: "a.a.b." },
  { name: "a watch that ends", next: Stream.take(watch, 1), expected: "aab" },
  { name: "a watch that times out", next: Stream.timeout(dotted(watch), 1000), expected: "a.a.b." },
  { name: "a watch with a very slow operator", next: Stream.tap(watch, () => Effect.sleep(9000)), expected: "aab" },
  { name: "a buffered watch", next: Stream.buffer(watch, { capacity: 4 }), expected: "aab" },
  { name: "a merged watch", next: Stream.merge(watch, Stream.tap(fixed, () => Effect.sleep(2000))), expected: "aabxxy" }
])(
  "each item of $name is processed once",
  ({ expected, next }) =>
    Effect.map(run(["a", "a", "b"], { next }), (attempts) => assert.strictEqual(attempts.join(""), expected))
)

it.effect("an equal item that arrives much later passes a filter and deduplication", () =>
  Effect.gen(function*() {
    const addLater = Effect.forkDetach(Effect.delay(Mails.use(({ Add }) => Add({ items: ["a"] })), "17 seconds"))
    const next = Stream.changes(Stream.filter(watch, (item) => item !== null))
    assert.deepStrictEqual(yield* run(["a"], { next, work: () => addLater }), ["a", "a"])
  }))

it.effect("an item that done does not remove is repeated with backoff", () =>
  Effect.map(run(["a"], { done: () => Effect.void }), ({ length }) => assert.closeTo(length, 20, 3)))

it.effect("by default, an item is retried although work has claimed it and the query no longer returns it", () =>
  Effect.gen(function*() {
    let calls = 0
    const work = (item: string) => calls++ === 0 ? Effect.andThen(remove(item), Effect.fail("no")) : Effect.void
    assert.deepStrictEqual(yield* run(["a", "b"], { work }), ["a", "a", "b"])
  }))

const skipping = { skipsOutdated: true }

it.effect("with skipsOutdated, a failing item is not retried once it has been removed from the state", () =>
  Effect.gen(function*() {
    let failures = 0
    const fail = Effect.suspend(() => Effect.andThen(++failures === 2 ? remove("bad") : Effect.void, Effect.fail("no")))
    const attempts = yield* run(["bad", "a"], { work: (item) => item === "bad" ? fail : Effect.void }, skipping)
    assert.deepStrictEqual(attempts, ["bad", "bad", "a"])
  }))

it.effect("removed items do not block later items, although the retry schedule never ends", () =>
  Effect.gen(function*() {
    const attempts = yield* run(
      ["bad1", "bad2", "bad3", "a"],
      { work: (item) => item === "a" ? Effect.void : Effect.andThen(remove(item), Effect.fail("no")) },
      { ...skipping, retry: Schedule.spaced("100 millis"), deadLetter: () => Effect.void }
    )
    assert.strictEqual(attempts.at(-1), "a")
  }))

it.effect("a failing item from another source is retried although a watch has changed", () =>
  Effect.gen(function*() {
    let failures = 0
    const next = Stream.merge(Stream.drain(watch), Stream.make("x"))
    const work = () => failures++ === 0 ? Effect.andThen(remove("a"), Effect.fail("no")) : Effect.void
    assert.deepStrictEqual(yield* run(["a"], { next, work }, skipping), ["x", "x"])
  }))

/** Each attempt changes the item, so the query never returns it again. */
const failsVisibly = (item: string) =>
  item.startsWith("bad") ? Effect.andThen(Mails.use(({ Failed }) => Failed()), Effect.fail("no")) : Effect.void

it.effect.each([3, 15])(
  "a failing item that changes with each attempt becomes a dead letter after %i retries",
  (retries) =>
    Effect.gen(function*() {
      const letters: Array<string> = []
      const attempts = yield* run(
        ["bad", "a"],
        {
          work: failsVisibly,
          done: () => Mails.use(({ Next }) => Effect.flatMap(Next(), (item) => remove(item ?? "")))
        },
        { ...skipping, retry: Schedule.recurs(retries), deadLetter: (item) => Effect.sync(() => letters.push(item)) }
      )
      assert.deepStrictEqual([letters.length, attempts.at(-1)], [1, "a"])
    })
)

it.effect("a failing item that changes with each attempt is retried with backoff", () =>
  Effect.map(run(["bad"], { work: failsVisibly }, skipping), ({ length }) => assert.isBelow(length, 10)))

it.effect("no cancelled item is retried, however many precede it", () =>
  Effect.gen(function*() {
    const items = ["a", "b", "c", "d", "e"]
    const work = (item: string) => Effect.andThen(remove(item), Effect.fail("no"))
    assert.deepStrictEqual(yield* run(items, { work }, skipping), items)
  }))

it.effect("a backlog in another source does not starve a watch", () =>
  Effect.gen(function*() {
    const next = Stream.merge(watch, Stream.forever(Stream.make("x")))
    const attempts = yield* run(["a", "a", "b"], { next, work: () => Effect.sleep(500) })
    assert.strictEqual(attempts.join("").replaceAll("x", ""), "aab")
  }))

it.effect("a constant watch that is zipped with the items repeats none of a long backlog", () =>
  Effect.gen(function*() {
    const items = Array.from({ length: 40 }, (_, index) => String(index))
    const enriched = Stream.tap(watch, (item) => item === null ? Effect.void : Effect.sleep(300))
    assert.deepStrictEqual(yield* run(items, { next: Stream.zipLatestWith(enriched, sender, (item) => item) }), items)
  }))

it.effect("a `Fatal` error of another node is retried", () =>
  Effect.gen(function*() {
    let calls = 0
    const work = () => calls++ === 0 ? Effect.fail(new RaftError.Fatal({ reason: "Stopped", cause: "" })) : Effect.void
    assert.deepStrictEqual(yield* run(["a", "b"], { work }), ["a", "a", "b"])
  }))

it.live.each(["next", "work", "done"])(
  "the outbox ends if %s finds that the items' separate node has stopped",
  (step) =>
    Effect.gen(function*() {
      const node = () =>
        layer({ id: "n1", bootstrap: { members: [{ id: "n1", address: "" }] } }).pipe(
          Layer.provide([MemoryStorage.layer, MemoryNetwork.layerTransport]),
          Layer.provide(MemoryNetwork.layer()),
          Layer.fresh
        )
      const scope = yield* Scope.fork(yield* Effect.scope)
      const mails = Context.get(yield* Layer.buildWithScope(node(), scope), Mails)
      yield* mails.Add({ items: ["a"] })
      const callIn = (name: string) => name === step ? remove("a") : Effect.void
      const started = Latch.makeUnsafe()
      const execute = () => Effect.all([started.open, Scope.close(scope, Exit.void), callIn("work")])
      const outbox = Outbox.make({ name: "mails", next: watch, execute, done: () => callIn("done") })
      // The lock is on another node, and becomes free only if the outbox ends.
      const lock = yield* Layer.build(outbox).pipe(
        Effect.andThen(started.await),
        Effect.andThen(Locks.withLock("mails", () => Effect.succeed("free"))),
        Effect.timeout("10 seconds"),
        Effect.scoped,
        Effect.provideService(Mails, mails),
        Effect.provide(node())
      )
      assert.strictEqual(lock, "free")
    }).pipe(Effect.scoped, Effect.provide(Logger.layer([])))
)
