/** Tests the default refresh and `refreshInterval` on each path to a watch. */
import { TestCluster } from "@effect-raft/testing"
import { assert, describe, it } from "@effect/vitest"
import { Cause, Effect, Fiber, Layer, Schema, Stream } from "effect"
import { Locks, Outbox, Raft, Replicated } from "effect-raft"
import { Transport } from "effect-raft/Transport"
import { vi } from "vitest"

const Reminder = Schema.Struct({ id: Schema.String, at: Schema.Finite })

class Reminders extends Replicated.Service<Reminders>()("app/Reminders", {
  state: Schema.Array(Reminder),
  commands: {
    Add: Replicated.command({ payload: { id: Schema.String, after: Schema.Finite } }),
    Remove: Replicated.command({ payload: { id: Schema.String } })
  },
  queries: {
    Next: Replicated.query({ success: Schema.NullOr(Schema.String) }),
    Overdue: Replicated.query({ success: Schema.Int }),
    Now: Replicated.query({ success: Schema.Finite }),
    Count: Replicated.query({ success: Schema.Int }),
    Size: Replicated.query({ success: Schema.Int })
  }
}) {}

type Services = Reminders | Locks.Locks
const members = ["n1", "n2", "n3"].map((id) => ({ id, address: id }))

interface Setup {
  readonly cluster: TestCluster.ScenarioCluster<Services, TestCluster.ScenarioHost<Services>>
  readonly runs: { now: number; count: number; size: number }
}

/** Runs `body` with the services of a node or of a remote client. `n1` leads. */
const scenario = (
  place: string,
  body: (setup: Setup) => Generator<Effect.Effect<unknown, unknown, Services>, void, never>,
  hasDates = true
) => {
  const runs = { now: 0, count: 0, size: 0 }
  const layer = Reminders.toLayer([], {
    Add: (all, { after, id }, _position, now) => [[...all, { id, at: now + after }], undefined],
    Remove: (all, { id }) => [all.filter((each) => each.id !== id), undefined],
    Next: (all, _payload, _position, now) => all.find(({ at }) => at <= now)?.id ?? null,
    Overdue: (all) => all.filter(({ at }) => at <= Date.now()).length,
    Now: (_all, _payload, _position, now) => {
      runs.now++
      return now
    },
    Size: (all) => {
      runs.size++
      return all.length
    },
    Count: Replicated.select((all) => all, (all) => {
      runs.count++
      return all.length
    })
  }, hasDates ? { time: "date" } : {})
  const node = (options: Raft.Options) => Replicated.node([Locks.layer, layer], options)
  return TestCluster.scenario(node, (cluster) =>
    Effect.gen(function*() {
      yield* cluster.network.change({ delay: [1, 5] })
      yield* Effect.sleep(2000)
      yield* cluster.leader.run(Raft.Raft.use((raft) => raft.transfer("n1")))
      yield* Effect.sleep(1000)
      const program = Effect.gen(() => body({ cluster, runs }))
      if (place !== "a client") return yield* cluster.node(place === "the leader" ? "n1" : "n2").run(program)
      yield* program.pipe(
        Effect.provide(Replicated.client([Reminders, Locks.Locks], { members })),
        Effect.provideService(Transport, { join: cluster.network.join })
      )
    }), { startDate: "2027-01-01", config: { electionTimeout: 500, heartbeatInterval: 150 } })
}

const collect = <A, E, R>(stream: Stream.Stream<A, E, R>) => {
  const results: Array<A> = []
  return Effect.as(
    Effect.forkChild(Stream.runForEach(stream, (each) => Effect.sync(() => results.push(each)))),
    results
  )
}

const add = (id: string, after: number) => Reminders.use((reminders) => reminders.Add({ id, after }))
const remove = (id: string) => Reminders.use((reminders) => reminders.Remove({ id }))
const eachSecond = { refreshInterval: "1 second" } as const
const next = (options?: Replicated.WatchOptions) => Replicated.watch(Reminders, "Next", {}, options)
const now = (options: Replicated.WatchOptions) => Replicated.watch(Reminders, "Now", {}, options)

const places = ["the leader", "a follower", "a client"]

it.effect.each(places.flatMap((place) => [[place, {}], [place, { maxAge: 60_000 }]] as const))(
  "a watch follows a query that first reads the clock on a later state: %j",
  ([place, options]) =>
    scenario(place, function*() {
      const clock = vi.spyOn(Date, "now").mockReturnValue(0)
      yield* Effect.gen(function*() {
        const results = yield* collect(Replicated.watch(Reminders, "Overdue", {}, options))
        yield* Effect.all([Effect.sleep(1000), add("a", 0), Effect.sleep(15_000)])
        assert.deepStrictEqual(results, [0])
        clock.mockReturnValue(2e12)
        yield* Effect.sleep(1100)
        assert.deepStrictEqual(results, [0, 1])
      }).pipe(Effect.ensuring(Effect.sync(() => clock.mockRestore())))
    })
)

describe.each(places.flatMap((place) => [[place, eachSecond], [place, {}]] as const))(
  "a watch of a query that takes now on %s, with %j",
  (place, interval) => {
    it.effect.each<Replicated.WatchOptions>([{}, { consistency: "stale" }, { maxAge: 60_000 }])(
      "emits an item at its date without a log entry, and its removal immediately, with %j",
      (options) =>
        scenario(place, function*({ cluster }) {
          // A follower may commit its own command before the leader does, so the leader's commit index may lag.
          const last = Effect.map(cluster.leader.run(Raft.Raft.use((raft) => raft.status)), (status) => status.last)
          yield* add("a", 2500)
          const [before, results] = [yield* last, yield* collect(next({ ...options, ...interval }))]
          yield* Effect.sleep(2400)
          assert.deepStrictEqual(results, [null])
          yield* Effect.sleep(900)
          assert.deepStrictEqual([results, yield* last], [[null, "a"], before])
          yield* Effect.andThen(remove("a"), Effect.sleep(300))
          assert.deepStrictEqual(results, [null, "a", null])
        })
    )

    it.effect("emits once per interval while another service is busy", () =>
      scenario(place, function*() {
        const [locks, results] = [yield* Locks.Locks, yield* collect(now(interval))]
        const write = Effect.delay(Effect.ignore(locks.Acquire({ name: "a", at: 0, millis: 10 })), 100)
        yield* Effect.timeoutOption(Effect.forever(write), 5500)
        assert.lengthOf(results, 6)
      }))

    it.effect("outlasts an outage, unless it has maxAge", () =>
      scenario(place, function*({ cluster }) {
        yield* add("a", 20_000)
        const results = yield* collect(next(interval))
        const bounded = yield* Effect.forkChild(Effect.flip(Stream.runDrain(next({ ...interval, maxAge: 2000 }))))
        yield* Effect.sleep(1000)
        for (const { id } of members) yield* cluster.node(id).isolate
        assert.strictEqual((yield* Fiber.join(bounded))._tag, "NotLeader")
        yield* Effect.all([Effect.sleep(5000), cluster.heal, Effect.sleep(15_000)])
        assert.deepStrictEqual(results, [null, "a"])
      }))

    it.effect("lets an outbox send each item once, at its date", () =>
      scenario(place, function*() {
        const sent: Array<string> = []
        const execute = (id: string) => Effect.sync(() => sent.push(id))
        yield* Effect.forkChild(Layer.launch(Outbox.make({ name: "a", next: next(interval), execute, done: remove })))
        yield* Effect.all([add("late", 6500), add("a", 2500), add("b", 2500), add("c", 2500), Effect.sleep(3900)])
        assert.deepStrictEqual(sent, ["a", "b", "c"])
        yield* Effect.sleep(4000)
        assert.deepStrictEqual(sent, ["a", "b", "c", "late"])
      }))
  }
)

describe.each(places)("without a refresh interval on %s", (place) => {
  it.effect("a query that takes cluster time is refreshed too", () =>
    scenario(place, function*() {
      yield* add("a", 2500)
      const results = yield* collect(next())
      yield* Effect.sleep(3500)
      assert.deepStrictEqual(results, [null, "a"])
    }, false))

  it.effect("a query that does not take now runs once, and an explicit interval wins beside the default", () =>
    scenario(place, function*({ runs }) {
      yield* collect(Replicated.watch(Reminders, "Size"))
      const results = yield* Effect.forEach([now({}), now({ refreshInterval: "4 seconds" })], collect)
      yield* Effect.sleep(5500)
      assert.deepStrictEqual([runs.size, results.map(({ length }) => length)], [1, [6, 2]])
    }))
})

it.effect("a client with maxAge never goes back to a result that its member has cached", () =>
  scenario("a client", function*() {
    yield* Effect.andThen(collect(now({})), Effect.sleep(300))
    const bounded = now({ maxAge: 1000 })
    // A slow consumer starts its poll and its check between two runs of the member.
    const results = yield* collect(Stream.tap(bounded, () => Effect.sleep(130)))
    yield* Effect.sleep(10_000)
    assert.deepStrictEqual(results, results.toSorted((a, b) => a - b))
    assert.isAbove(results.length, 8)
  }))

describe("a refresh interval", () => {
  it.effect.each([eachSecond, {}])(
    "runs the query once for identical watches, and stops with them: %j",
    (interval) =>
      scenario("a follower", function*({ cluster, runs }) {
        const poll = yield* Replicated.watchPlainly(Reminders, "Now", {}, interval)
        const polled = Stream.unfold(
          "",
          (last) =>
            Effect.map(
              cluster.node("n2").run(poll(last)),
              (update) => update._tag === "Answer" ? [Number(update.json), update.hash] as const : undefined
            )
        )
        for (const stream of [now(interval), polled]) {
          runs.now = 0
          const all = yield* Effect.forEach(
            [0, 100, 200],
            (delay) => Effect.delay(Stream.runCollect(Stream.take(stream, 4)), delay),
            { concurrency: 3 }
          )
          yield* Effect.sleep(2000)
          assert.deepStrictEqual([all.flat().length, runs.now], [12, 4])
        }
      })
  )

  it.effect("does not recompute a query whose selected value is unchanged", () =>
    scenario("the leader", function*({ runs }) {
      const results = yield* collect(Replicated.watch(Reminders, "Count", {}, eachSecond))
      yield* Effect.all([Effect.sleep(2500), add("a", 0), Effect.sleep(2500)])
      assert.deepStrictEqual([results, runs.count], [[0, 1], 2])
    }))

  it.effect.each([eachSecond, {}])(
    "never takes a client back to an earlier result when members restart: %j",
    (interval) =>
      scenario("a client", function*({ cluster }) {
        const results = yield* collect(now(interval))
        for (const { id } of members) {
          yield* Effect.all([Effect.sleep(3000), cluster.node(id).kill, Effect.sleep(3000), cluster.start(id)])
        }
        assert.deepStrictEqual(results, results.toSorted((a, b) => a - b))
        assert.closeTo(results.length, 18, 6)
      })
  )

  it.effect("follows a step of the clocks", () =>
    scenario("a follower", function*({ cluster }) {
      yield* add("a", 86_400_000)
      const results = yield* collect(next(eachSecond))
      yield* Effect.sleep(500)
      for (const { id } of members) yield* cluster.node(id).shiftClock("1 day")
      yield* Effect.sleep(2000)
      assert.deepStrictEqual(results, [null, "a"])
    }))

  it.effect.each([0, -1, 99, Number.NaN, Infinity, "25 hours"] as const)(
    "is a defect if it is %s",
    (refreshInterval) =>
      Stream.runHead(next({ refreshInterval })).pipe(
        Effect.provide(Layer.mock(Reminders, { Next: () => Effect.succeed(null) })),
        Effect.sandbox,
        Effect.flip,
        Effect.map((cause) => assert.match(Cause.pretty(cause), /refreshInterval .* from 100 ms to 1 day/))
      )
  )
})
