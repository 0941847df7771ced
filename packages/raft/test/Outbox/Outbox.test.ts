/** Tests that the external side effects requested by commands run exactly once. */
import { TestCluster } from "@effect-raft/testing"
import { assert, expectTypeOf, it } from "@effect/vitest"
import { Cause, Context, Effect, Fiber, Layer, Schedule, Schema, Stream } from "effect"
import * as Locks from "effect-raft/Locks"
import * as Outbox from "effect-raft/Outbox"
import type * as Raft from "effect-raft/Raft"
import { Unknown } from "effect-raft/RaftError"
import * as Replicated from "effect-raft/Replicated"
import { TestClock } from "effect/testing"
import { settle } from "../../../../test/fixtures/VirtualTime.ts"
import * as TypedCluster from "../clusters/TypedCluster.ts"

class Orders extends Replicated.Service<Orders>()("app/Orders", {
  state: Schema.Struct({ count: Schema.Int, mails: Schema.Array(Schema.Int) }),
  commands: { Place: Replicated.command({}), MailSent: Replicated.command({ payload: { order: Schema.Int } }) },
  queries: { NextMail: Replicated.query({ success: Schema.NullOr(Schema.Int) }) }
}) {
  static readonly layer = Orders.toLayer(
    { count: 0, mails: [] },
    {
      Place: ({ count, mails }) => [{ count: count + 1, mails: [...mails, count + 1] }, undefined],
      MailSent: (orders, { order }) => [{ ...orders, mails: orders.mails.filter((each) => each !== order) }, undefined],
      NextMail: ({ mails }) => mails[0] ?? null
    }
  )
}

it.effect("each item is processed by one process, in order, despite failed attempts and a stopped process", () =>
  Effect.gen(function*() {
    const { start, stop } = yield* TypedCluster.make()
    const sent: Array<readonly [by: string, order: number]> = []
    let failures = 0
    let losses = 0
    /** Starts a node and its mail sender. */
    const process = Effect.fnUntraced(function*(id: string) {
      const services = yield* start(id, (options) => Replicated.node([Orders.layer, Locks.layer], options))
      const { MailSent } = Context.get(services, Orders)
      const sending = Outbox.make({
        name: "mails",
        next: Replicated.watch(Orders, "NextMail"),
        execute: (order) => {
          if (order === 2 && failures++ === 0) return Effect.fail("the mail server is busy")
          if (order === 3 && failures++ === 1) return Effect.die(new Error("unexpected defect"))
          return Effect.sync(() => sent.push([id, order]))
        },
        // The first command is applied, but its response is lost.
        done: (order) =>
          Effect.andThen(
            MailSent({ order }),
            Effect.suspend(() => losses++ === 0 ? Effect.fail(new Unknown({ position: undefined })) : Effect.void)
          )
      })
      return { services, fiber: yield* Effect.forkChild(Effect.provideContext(Layer.launch(sending), services)) }
    })
    const processes = new Map<string, Effect.Success<ReturnType<typeof process>>>()
    for (const id of TypedCluster.ids) processes.set(id, yield* process(id))
    const placeOrder = Effect.fnUntraced(function*(id: string) {
      const { services } = processes.get(id) ?? assert.fail("the node is not running")
      yield* settle(Context.get(services, Orders).Place())
    })
    for (const id of TypedCluster.ids) yield* placeOrder(id)
    for (let step = 0; step < 300; step++) yield* TestClock.adjust(100)
    assert.deepStrictEqual(sent.map(([, order]) => order), [1, 2, 3])
    const [[first = ""] = []] = sent
    assert.deepStrictEqual([...new Set(sent.map(([by]) => by))], [first])

    yield* settle(Fiber.interrupt(processes.get(first)?.fiber ?? assert.fail("the node is not running")))
    yield* settle(stop(first))
    yield* placeOrder(first === "n1" ? "n2" : "n1")
    for (let step = 0; step < 300; step++) yield* TestClock.adjust(100)
    assert.strictEqual(sent.length, 4)
    assert.notStrictEqual(sent[3]?.[0], first)
    yield* settle(Fiber.interruptAll([...processes.values()].map(({ fiber }) => fiber)))
  }))

it.effect("an outbox stores no dead letter when its node stops", () =>
  Effect.gen(function*() {
    const { start, stop } = yield* TypedCluster.make()
    const [services = assert.fail()] = yield* Effect.forEach(
      TypedCluster.ids,
      (id) => start(id, (options) => Replicated.node([Orders.layer, Locks.layer], options))
    )
    const counts = { attempts: 0, letters: 0 }
    const outbox = Outbox.make({
      name: "mails",
      next: Stream.make(1),
      execute: () => (counts.attempts++, Effect.andThen(stop("n1"), Orders.use(({ Place }) => Place()))),
      done: () => Effect.void,
      retry: Schedule.recurs(0),
      deadLetter: () => Effect.sync(() => counts.letters++)
    })
    yield* settle(Effect.timeoutOption(Effect.provideContext(Layer.launch(outbox), services), "10 seconds"))
    assert.deepStrictEqual(counts, { attempts: 1, letters: 0 })
  }))

it("infers separate services for `next`, `execute` and `done`", () => {
  class Mailer extends Context.Service<Mailer, { readonly send: Effect.Effect<void> }>()("app/Mailer") {}
  const [next, send] = [Replicated.watch(Orders, "NextMail"), Mailer.use((mailer) => mailer.send)]
  const done = (order: number) => Orders.use((orders) => orders.MailSent({ order }))
  type Services = Orders | Mailer | Locks.Locks
  expectTypeOf(Outbox.make({ name: "mails", next, execute: () => send, done })).toEqualTypeOf<
    Layer.Layer<never, never, Services>
  >()
})

it.effect.each(["becomes a dead letter", "is removed by a command"])(
  "later items proceed if one that keeps killing its process %s",
  (remedy) => {
    const hasDeadLetter = remedy === "becomes a dead letter"
    const [dying, sent, letters] = [[] as Array<string>, [] as Array<number>, [] as Array<string>]
    const node = (options: Raft.Options) =>
      Outbox.make({
        name: "mails",
        next: Replicated.watch(Orders, "NextMail"),
        execute: (order) =>
          order === 2
            ? Effect.andThen(Effect.sync(() => dying.push(options.id)), Effect.never)
            : Effect.sync(() => sent.push(order)),
        done: (order) => Orders.use((orders) => orders.MailSent({ order })),
        deadLetter: hasDeadLetter
          ? (order, cause) => Effect.sync(() => letters.push(`${order}: ${Cause.squash(cause)}`))
          : undefined
      }).pipe(Layer.provideMerge(Replicated.node([Orders.layer, Locks.layer], options)))
    return TestCluster.scenario(node, (cluster) =>
      Effect.gen(function*() {
        yield* cluster.leader.run(Effect.replicateEffect(Orders.use((orders) => orders.Place()), 3))
        for (let kills = 0; sent.length < 2; yield* Effect.sleep(500)) {
          if (kills < dying.length) yield* cluster.start(yield* cluster.node(dying[kills++]!).kill)
          assert.isBelow(kills, 12)
          if (kills < 11 || hasDeadLetter) continue
          yield* Effect.delay(cluster.leader.run(Orders.use((orders) => orders.MailSent({ order: 2 }))), "30 seconds")
          yield* Effect.sleep("10 seconds")
          break
        }
        assert.deepStrictEqual(sent, [1, 3])
        assert.match(letters.join(), hasDeadLetter ? /^2: its process died/ : /^$/)
      }))
  }
)

it.effect("an item is not charged for the deaths during which it only waits for its turn", () => {
  const [runs, letters] = [[] as Array<string>, [] as Array<string>]
  // The healthy outbox starts later, so the deadly one gets each turn.
  const outbox = (name: string, delay: number) =>
    Outbox.make({
      name,
      next: Stream.unwrap(Effect.as(Effect.sleep(delay), Replicated.watch(Orders, "NextMail"))),
      execute: () => Effect.andThen(Effect.sync(() => runs.push(name)), Effect.never),
      done: () => Effect.never,
      deadLetter: () => Effect.sync(() => letters.push(name))
    })
  const node = (options: Raft.Options) =>
    Layer.provideMerge(
      Layer.merge(outbox("deadly", 0), outbox("healthy", 1000)),
      Replicated.node([Orders.layer, Locks.layer], options)
    )
  return TestCluster.scenario(node, (cluster) =>
    Effect.gen(function*() {
      yield* cluster.leader.run(Orders.use((orders) => orders.Place()))
      for (let deaths = 0; deaths < 10; deaths++) {
        yield* cluster.start(yield* Effect.delay(cluster.leader.kill, "20 seconds"))
      }
      yield* Effect.sleep("20 seconds")
      assert.deepStrictEqual(letters, ["deadly"])
      assert.lengthOf(runs.filter((name) => name === "healthy"), 2)
    }), { nodes: 1 })
})
