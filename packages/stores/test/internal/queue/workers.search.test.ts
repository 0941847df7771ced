/** Workers waiting on a queue, and the operator's view of it. */
import { RunningClock } from "@effect-raft/testing"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer, Random, Schema } from "effect"
import { MemoryNetwork, RaftError } from "effect-raft"
import { PersistedQueue } from "effect/persistence"
import { Queues } from "../../../src/internal/queue/queuesService.ts"
import { Workers } from "../../../src/internal/queue/workers.ts"
import * as TestStores from "../../TestStores.ts"

const makeMails = PersistedQueue.make({ name: "mails", schema: Schema.String, maxAttempts: 1 })

const mailsOf = <A>(context: Context.Context<A | PersistedQueue.PersistedQueueStore>) =>
  Effect.provide(makeMails, Layer.provide(PersistedQueue.layer, Layer.succeedContext(context)))

const times = (count: number) => Array.from({ length: count }, (_, index) => index)

const run = Effect.provide([MemoryNetwork.layer(), RunningClock.layer])

describe("workers in many processes", () => {
  it.effect("receive elements in order, and each element wakes one worker", () =>
    Effect.gen(function*() {
      const [node = assert.fail()] = yield* TestStores.three
      const commit = Effect.map(node.raft.status, (status) => status.commit)
      const served: Array<number> = []
      yield* Effect.forEach(times(12), (index) =>
        Effect.gen(function*() {
          const mails = yield* mailsOf(yield* TestStores.remoteClient)
          const work = mails.take(() => Effect.sync(() => served.push(index)))
          yield* Effect.forkScoped(Effect.forever(work), { startImmediately: true })
          yield* Effect.sleep(20)
        }))
      const mails = yield* mailsOf(node.services)
      yield* Effect.sleep("10 seconds")
      const before = yield* commit
      for (const mail of times(18)) {
        yield* mails.offer(String(mail))
        yield* Effect.sleep(100)
      }
      // Four entries per element: the offer, the take, the result, and rejoining the wait queue.
      assert.isAtMost((yield* commit) - before, 4 * 18 + 5)
      assert.deepStrictEqual(served, [...times(12), ...times(6)])
    }).pipe(Effect.scoped, run))

  it.effect("have unique tickets even if they generate the same random numbers", () =>
    Effect.gen(function*() {
      yield* TestStores.three
      const taken: Array<string> = []
      const mails = yield* Effect.forEach(times(5), () => Effect.flatMap(TestStores.remoteClient, mailsOf))
      yield* Effect.forEach(times(5), (mail) => mails[0]?.offer(String(mail)) ?? Effect.void)
      const work = mails.map((each) =>
        Random.withSeed(each.take((mail) => Effect.delay(Effect.sync(() => taken.push(mail)), "1 second")), "same")
      )
      yield* Effect.all(work, { concurrency: "unbounded" })
      assert.sameMembers(taken, times(5).map(String))
    }).pipe(Effect.scoped, run))
})

describe("the Queues service", () => {
  it.effect("reports a ticket that belongs to another worker, and an ID that belongs to another element", () =>
    Effect.gen(function*() {
      const queues = yield* Effect.map(TestStores.singleNodeWithServices, Context.get(Queues))
      const offer = (queue: string, text: string) => queues.Add({ queue, id: "1", text, delay: 0 })
      const next = (queue: string) => queues.Next({ queue, ticket: "t", maxAttempts: 3, lease: 10_000 })
      assert.deepStrictEqual(
        [yield* offer("a", "x"), yield* offer("a", "x"), yield* offer("a", "y")],
        [true, true, false]
      )
      assert.isTrue(yield* offer("b", "z"))
      assert.strictEqual((yield* next("a"))?.text, "x")
      assert.strictEqual((yield* next("a"))?.attempts, 1)
      assert.strictEqual((yield* Effect.flip(next("b")))._tag, "TicketTaken")
      yield* queues.Settle({ ticket: "t", result: "done", delay: 0 })
      yield* Effect.sleep("50 seconds")
      assert.deepStrictEqual([yield* offer("a", "x"), yield* offer("a", "y")], [true, false])
      assert.isNull(yield* next("a"), "a retried offer does not repeat the work")
      yield* Effect.sleep("11 seconds")
      assert.isTrue(yield* offer("a", "y"))
    }).pipe(Effect.scoped, run))

  it.effect("counts elements, lists failures with their reasons, and retries one", () =>
    Effect.gen(function*() {
      const context = yield* TestStores.singleNodeWithServices
      const queues = Context.get(context, Queues)
      const mails = yield* mailsOf(context)
      yield* Effect.forEach(times(250), (mail) => mails.offer(`mail ${mail}`, { id: String(mail) }))
      yield* Effect.forEach(times(240), () => Effect.flip(mails.take(() => Effect.fail("no such address"))))
      yield* mails.take(() => Effect.void)
      const { counts, next } = yield* queues.Count({ after: null })
      assert.sameDeepMembers(
        [...counts],
        [
          { queue: "mails", status: "ready", count: 9 },
          { queue: "mails", status: "failed", count: 240 },
          { queue: "mails", status: "done", count: 1 }
        ]
      )
      assert.isNull(next)

      const found: Array<string> = []
      type Page = Effect.Success<ReturnType<typeof queues.Failures>>
      let after: Page["next"] = null
      do {
        const page: Page = yield* queues.Failures({ queue: "mails", after })
        for (const { failure, id } of page.failures) if (failure.includes("no such address")) found.push(id)
        after = page.next
      } while (after !== null)
      assert.sameMembers(found, times(240).map(String))
      assert.deepStrictEqual((yield* queues.Failures({ queue: "others", after: null })).failures, [])

      assert.deepStrictEqual(
        [yield* queues.Retry({ queue: "mails", id: "7" }), yield* queues.Retry({ queue: "mails", id: "240" })],
        [true, false]
      )
      yield* Effect.forEach(times(9), () => mails.take(() => Effect.void))
      assert.strictEqual(yield* mails.take(Effect.succeed), "mail 7")
    }).pipe(Effect.scoped, run))
})

it.effect(
  "a remote client processes a backlog larger than the message size limit",
  () =>
    Effect.gen(function*() {
      const [node = assert.fail()] = yield* TestStores.three
      const mails = yield* mailsOf(node.services)
      // They total 18 MB, which exceeds the message size limit.
      const text = "x".repeat(100_000)
      yield* Effect.forEach(times(180), (mail) => mails.offer(`${mail} ${text}`), {
        concurrency: 500,
        discard: true
      })
      const remote = yield* mailsOf(yield* TestStores.remoteClient)
      const taken = new Set<string>()
      const work = remote.take((mail) => Effect.sync(() => taken.add(mail)))
      yield* Effect.forEach(times(180), () => work, { concurrency: 50, discard: true })
      assert.strictEqual(taken.size, 180)
    }).pipe(Effect.scoped, run)
)

it.effect("an interrupted worker returns the element that it never received, although the cluster is briefly busy", () =>
  Effect.gen(function*() {
    const services = yield* TestStores.singleNodeWithServices
    const [queues, mails] = [Context.get(services, Queues), yield* mailsOf(services)]
    yield* mails.offer("a")
    let attempts = 0
    const busy = Effect.fail(new RaftError.Busy({ kind: "Overloaded", retryAfter: 50 }))
    const { take } = new Workers({
      ...queues,
      Next: (request) => Effect.andThen(queues.Next(request), Effect.never),
      Leave: (request) => Effect.suspend(() => attempts++ === 0 ? busy : queues.Leave(request))
    }, 90_000)
    yield* Effect.timeoutOption(take({ name: "mails", maxAttempts: 1, retryDelay: () => Effect.never }), 500)
    assert.strictEqual(yield* Effect.timeout(mails.take(Effect.succeed), 1000), "a")
  }).pipe(Effect.scoped, run))
