/** A grant that expires before its worker starts the handler does not count as an attempt. */
import { RunningClock } from "@effect-raft/testing"
import { assert, it, vi } from "@effect/vitest"
import { Context, Duration, Effect, Fiber, Layer } from "effect"
import { MemoryNetwork, MemoryStorage, RaftError, Replicated } from "effect-raft"
import * as InternalCommands from "effect-raft/shared/InternalCommands"
import * as WithoutNormalization from "../../../../../test/fixtures/WithoutNormalization.ts"
import * as QueueHandlers from "../../../src/internal/queue/queueHandlers.ts"
import { Queues } from "../../../src/internal/queue/queuesService.ts"
import { find, initial } from "../../../src/internal/queue/queuesState.ts"
import { Workers } from "../../../src/internal/queue/workers.ts"
import * as TestStores from "../../TestStores.ts"

const element = { queue: "q", id: "only", text: "1", delay: 0 }

const withElement = Effect.tap(
  Effect.map(TestStores.singleNodeWithServices, Context.get(Queues)),
  (queues) => queues.Add(element)
)

const take = (queues: Queues["Service"], maxAttempts: number) =>
  new Workers(queues, 1000).take({ name: "q", maxAttempts, retryDelay: () => Effect.succeed(Duration.zero) })

/** Delays the first response to `Next` beyond the lease. */
const slowOnce = (queues: Queues["Service"], isLost = false): Queues["Service"] => {
  let calls = 0
  const response = isLost ? Effect.fail(new RaftError.Unknown({ position: undefined })) : Effect.void
  return {
    ...queues,
    Next: (request) => Effect.tap(queues.Next(request), () => calls++ > 0 ? Effect.void : Effect.delay(response, 4500))
  }
}

const cases = (["late", "lost", "interrupted"] as const).flatMap((fault) =>
  [1, 2, 3].flatMap((maxAttempts) =>
    [undefined, 10, 6000].map((rivalDuration) => ({ fault, maxAttempts, rivalDuration }))
  )
)

it.effect.each(cases)(
  "a failing element runs maxAttempts times although a grant expires unused: %j",
  ({ fault, maxAttempts, rivalDuration }) =>
    Effect.gen(function*() {
      const queues = yield* withElement
      let runs = 0
      const work = (client: typeof queues, duration: number) =>
        take(client, maxAttempts).pipe(
          Effect.flatMap(() => (runs++, Effect.delay(Effect.fail("failure"), duration))),
          Effect.scoped,
          Effect.ignore,
          Effect.forever,
          Effect.forkScoped
        )
      const slow = yield* work(slowOnce(queues, fault === "lost"), 10)
      if (rivalDuration !== undefined) yield* Effect.delay(work(queues, rivalDuration), 100)
      if (fault === "interrupted") yield* Effect.andThen(Effect.delay(Fiber.interrupt(slow), 4000), work(queues, 10))
      yield* Effect.sleep(25_000)
      const { failures } = yield* queues.Failures({ queue: "q", after: null })
      assert.deepStrictEqual([runs, ...failures.map(({ attempts }) => attempts)], [maxAttempts, maxAttempts])
    }).pipe(Effect.scoped, Effect.provide(RunningClock.layer))
)

it.effect("a worker takes an element over HTTP although `allows` forbids EnableRefunds", () =>
  Effect.gen(function*() {
    const node = yield* TestStores.singleNodeWithServices
    yield* Context.get(node, Queues).Add(element)
    const allows = ["Next", "Take", "Renew", "Settle", "Leave", "IsReady"].map((tag) => `${Queues.key}.${tag}`)
    const run = Effect.runPromiseWith(Context.merge(yield* Effect.context(), node))
    yield* Effect.addFinalizer(() => Effect.sync(() => vi.unstubAllGlobals()))
    vi.stubGlobal(
      "fetch",
      async (_: unknown, { body }: { readonly body: string }) =>
        new Response(await run(Replicated.handleRequest(body, { allows })))
    )
    const client = yield* Layer.build(Replicated.clientHttp([Queues], { urls: ["http://n1.invalid/"] }))
    assert.strictEqual((yield* take(Context.get(client, Queues), 1)).id, "only")
  }).pipe(Effect.scoped, Effect.provide(RunningClock.layer)))

it.effect("while refunds cannot be enabled, a worker uses a late grant of the last attempt", () =>
  Effect.gen(function*() {
    const members = ["n1", "n2"].map((id) => ({ id, address: id }))
    const start = (id: string) =>
      Replicated.node([Queues.layer], { id, bootstrap: { members } }).pipe(
        Layer.provide([WithoutNormalization.layer, MemoryStorage.layer]),
        Layer.provide(MemoryNetwork.layerTransport),
        Layer.fresh,
        Layer.build
      )
    const queues = Context.get(yield* Effect.andThen(start("n2"), start("n1")), Queues)
    yield* queues.Add(element)
    assert.strictEqual((yield* Effect.timeout(take(slowOnce(queues), 1), 30_000)).id, "only")
  }).pipe(Effect.scoped, Effect.provide([RunningClock.layer, MemoryNetwork.layer()])))

it.effect("an expired lease stays counted in entries before EnableRefunds", () =>
  Effect.gen(function*() {
    const next = (yield* withElement).Next({ queue: "q", ticket: "t", lease: 1000, maxAttempts: 5 })
    assert.strictEqual((yield* Effect.andThen(next, Effect.delay(next, 3000)))?.attempts, 2)
  }).pipe(Effect.scoped, Effect.provide(RunningClock.layer)))

it("expired tickets are bounded, refunded once, and dropped when their element is done", () => {
  let [state] = QueueHandlers.add(QueueHandlers.enableRefunds(initial), element, 0)
  const grant = (at: number) =>
    QueueHandlers.take(state, { queue: "q", ticket: `${at}`, lease: 1, maxAttempts: 99 }, at)
  for (let at = 0; at < 40; at++) state = QueueHandlers.onDue(grant(at)[0], at + 1)
  assert.lengthOf([...state.expired ?? []], 16)
  for (const at of [40, 41]) state = QueueHandlers.leave(state, { queue: "q", ticket: "39" }, at)
  const [taken, granted] = grant(42)
  assert.strictEqual(granted?.attempts, 40)
  assert.isEmpty([...QueueHandlers.settle(taken, { ticket: "42", result: "done", delay: 0 }, 42).expired ?? []])
})

it.effect("EnableRefunds is admitted only once normalization is enabled", () =>
  Effect.gen(function*() {
    const { abilities = [], checkFor } = yield* Queues.layer.machine
    const isAdmitted = (agreed: ReadonlyArray<string>) =>
      ["EnableProbes", "EnableRefunds"].map((tag) => {
        const check = checkFor?.([], agreed)
        return check?.isUniform === true || check?.obstacle(JSON.stringify([tag, {}])) === undefined
      })
    assert.deepStrictEqual(isAdmitted([]), [false, false])
    assert.deepStrictEqual(isAdmitted(abilities), [true, true])
  }).pipe(Effect.scoped))

it("an element whose last lease expired is done if its worker then reports success", () => {
  const [added] = QueueHandlers.add(QueueHandlers.enableRefunds(initial), element, 0)
  const [taken] = QueueHandlers.take(added, { queue: "q", ticket: "t", lease: 1, maxAttempts: 1 }, 0)
  const settled = QueueHandlers.settle(QueueHandlers.onDue(taken, 5), { ticket: "t", result: "done", delay: 0 }, 5)
  assert.strictEqual(find(settled, "q", "only")?.status, "over")
})

it.effect("a slow worker keeps its longer lease, so only its first element loses its position", () =>
  Effect.gen(function*() {
    const queues = yield* withElement
    for (const id of "abc") yield* queues.Add({ ...element, id })
    const Next: typeof queues.Next = (request) => Effect.tap(queues.Next(request), Effect.sleep(2500))
    const taken = yield* Effect.replicateEffect(Effect.scoped(take({ ...queues, Next }, 1)), 4)
    assert.deepStrictEqual(taken.map(({ id }) => id), ["a", "b", "c", "only"])
  }).pipe(Effect.scoped, Effect.provide(RunningClock.layer)))

it.effect.each(["before", "after"])(
  "a refund %s the last attempt fails respects the retry delay",
  (order) =>
    Effect.gen(function*() {
      const queues = yield* withElement
      yield* InternalCommands.send(queues, "EnableRefunds")
      yield* queues.Take({ queue: "q", ticket: "unused", lease: 1, maxAttempts: 2 })
      const refund = queues.Leave({ queue: "q", ticket: "unused" })
      const retryDelay = (attempts: number) => Effect.succeed(Duration.seconds(10 * attempts))
      const next = new Workers(queues, 1000).take({ name: "q", maxAttempts: 2, retryDelay })
      yield* Effect.flip(Effect.scoped(Effect.all([next, order === "before" ? refund : Effect.void, Effect.fail("x")])))
      yield* refund
      const [waited] = yield* Effect.timed(Effect.scoped(next))
      assert.closeTo(Duration.toSeconds(waited), 10, 2)
    }).pipe(Effect.scoped, Effect.provide(RunningClock.layer))
)

it.each(["before", "after"])("a refund %s an element fails to decode does not requeue the element", (order) => {
  let [state] = QueueHandlers.add(QueueHandlers.enableRefunds(initial), element, 0)
  const request = { queue: "q", ticket: "unused", lease: 1, maxAttempts: 2 }
  state = QueueHandlers.onDue(QueueHandlers.take(state, request, 0)[0], 5)
  state = QueueHandlers.take(state, { ...request, ticket: "t" }, 5)[0]
  if (order === "before") state = QueueHandlers.leave(state, request, 5)
  state = QueueHandlers.settle(state, { ticket: "t", result: "failed", delay: 0 }, 5)
  assert.strictEqual(find(QueueHandlers.leave(state, request, 5), "q", "only")?.status, "failed")
})
