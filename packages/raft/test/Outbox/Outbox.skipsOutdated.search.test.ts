/** Tests `skipsOutdated` behind stream operators that hide the result that follows a skipped item. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Logger, Queue, Schedule, Schema, Stream } from "effect"
import { Locks, Outbox, type Raft, Replicated } from "effect-raft"

const Mail = Schema.Struct({ id: Schema.Int, failures: Schema.Int })
type Mail = typeof Mail.Type

const byId = Replicated.command({ payload: { id: Schema.Int } })

class Mails extends Replicated.Service<Mails>()("test/Mails", {
  state: Schema.Array(Mail),
  commands: { Add: byId, Failed: byId, Remove: byId },
  queries: {
    Next: Replicated.query({ success: Schema.NullOr(Mail) }),
    NextWithTime: Replicated.query({ success: Schema.NullOr(Schema.Struct({ ...Mail.fields, now: Schema.Finite })) })
  }
}) {
  static readonly layer = Mails.toLayer([], {
    Add: (mails, { id }) => [[...mails, { id, failures: 0 }], undefined],
    Failed: (mails, { id }) => [
      mails.map((mail) => mail.id === id ? { id, failures: mail.failures + 1 } : mail),
      undefined
    ],
    Remove: (mails, { id }) => [mails.filter((mail) => mail.id !== id), undefined],
    Next: (mails) => mails[0] ?? null,
    NextWithTime: ([mail], _, __, now) => mail === undefined ? null : { ...mail, now }
  })
}

const layer = (options: Raft.Options) => Replicated.node([Mails.layer, Locks.layer], options)

type Next = Stream.Stream<Mail | null, unknown, Mails>

/** Runs an outbox of the mails 1 and 2 for a minute. Returns the ID of each attempt, and the IDs that remain. */
const run = Effect.fnUntraced(function*(
  next: Next,
  work: (mail: Mail) => Effect.Effect<unknown, unknown, Mails>,
  options?: Outbox.Options<Mail, unknown>
) {
  const attempts: Array<number> = []
  let head: number | undefined
  yield* TestCluster.scenario(layer, (cluster) =>
    cluster.leader.run(Effect.gen(function*() {
      const mails = yield* Mails
      yield* Effect.forEach([1, 2], (id) => mails.Add({ id }))
      const outbox = Outbox.make({
        name: "mails",
        next,
        execute: (mail) => Effect.andThen(Effect.sync(() => attempts.push(mail.id)), work(mail)),
        done: ({ id }) => mails.Remove({ id }),
        skipsOutdated: true,
        ...options
      })
      yield* Effect.timeoutOption(Layer.launch(outbox), "1 minute")
      head = (yield* mails.Next())?.id
    })), { config: { electionTimeout: 2000, heartbeatInterval: 500 } })
  return { attempts, head }
}, Effect.provide(Logger.layer([])))

const watch = Replicated.watch(Mails, "Next")
const deduplicated = (next: Next) => Stream.changesWith(next, (one, other) => one?.id === other?.id)
const otherSource = Stream.fromEffect(Effect.delay(Effect.succeed({ id: 9, failures: 0 }), "2 seconds"))

const failAfter = (command: "Failed" | "Remove", id: number) =>
  Effect.andThen(Mails.use((mails) => mails[command]({ id })), Effect.fail("bounced"))

const failingOnce = () => {
  let calls = 0
  return ({ id }: Mail) => calls++ === 0 ? failAfter("Failed", id) : Effect.void
}
const isCancelled = ({ id }: Mail) => id === 1 ? failAfter("Remove", id) : Effect.void

const byDefault = { skipsOutdated: undefined, retry: Schedule.spaced("4 seconds") }

it.effect("by default, an item that is removed between two attempts is skipped", () => {
  const cancel = Effect.forkDetach(Effect.delay(Mails.use((mails) => mails.Remove({ id: 1 })), "1 second"))
  return Effect.map(
    run(watch, ({ id }) => id === 1 ? Effect.andThen(cancel, Effect.fail("bounced")) : Effect.void, byDefault),
    (result) => assert.deepStrictEqual(result, { attempts: [1, 2], head: undefined })
  )
})

it.effect("by default, an item that only its second attempt hides is retried", () => {
  const steps = [Effect.fail("bounced"), failAfter("Remove", 1)]
  return Effect.map(
    run(watch, () => steps.shift() ?? Effect.void, byDefault),
    (result) => assert.deepStrictEqual(result, { attempts: [1, 1, 1, 2], head: undefined })
  )
})

const hidingStreams = [
  ["deduplication by ID", deduplicated(watch)],
  ["deduplication of a merged stream", deduplicated(Stream.merge(watch, Stream.never))],
  ["deduplication beside another source", Stream.merge(deduplicated(watch), otherSource)],
  ["a watch that is rerun for each ID", Stream.flatMap(deduplicated(watch), () => Stream.take(watch, 1))]
] as const

it.effect.each(hidingStreams)(
  "an item that records its failure is delivered behind %s",
  ([, next]) =>
    Effect.map(run(next, failingOnce()), ({ attempts, head }) => {
      assert.deepStrictEqual([attempts.filter((id) => id !== 9), head], [[1, 1, 2], undefined])
    })
)

// The restart follows 5,011 ms after an item. If the next item arrives in that millisecond, `Stream.merge` may have
// read it ahead, and the order of the fibers decides whether it is lost.
it.effect.each([51, 5010, 5012])(
  "a restart loses no item of a queue that receives one every %i ms",
  (interval) =>
    Effect.gen(function*() {
      const ids = Array.from({ length: 30_000 / interval }, (_, index) => 100 + index)
      const finished: Array<number> = []
      // Create the queue within the scenario, because a queue keeps the scheduler of its creator.
      const queue = yield* Effect.cached(Effect.tap(Queue.unbounded<Mail>(), (queue) => {
        const produce = Effect.forEach(ids, (id) => Effect.delay(Queue.offer(queue, { id, failures: 0 }), interval))
        return Effect.forkDetach(Effect.delay(produce, 500))
      }))
      let calls = 0
      const work = ({ id }: Mail) =>
        id === 1 && calls++ === 0
          ? Effect.fail("bounced")
          : Effect.map(Effect.sleep(1), () => finished.push(id))
      const other = Stream.unwrap(Effect.map(queue, Stream.fromQueue))
      const next = Stream.merge(deduplicated(Replicated.watch(Mails, "NextWithTime")), other)
      const { head } = yield* run(next, work, { retry: Schedule.spaced("4 seconds") })
      assert.deepStrictEqual([finished.filter((id) => id >= 100), head], [ids, undefined])
    })
)

it.effect("an item that records each failure becomes a dead letter behind deduplication by ID", () =>
  Effect.gen(function*() {
    const letters: Array<number> = []
    const { head } = yield* run(deduplicated(watch), ({ id }) => id === 1 ? failAfter("Failed", id) : Effect.void, {
      retry: Schedule.recurs(3),
      deadLetter: ({ id }) => Effect.sync(() => letters.push(id))
    })
    assert.deepStrictEqual([letters, head], [[1], undefined])
  }))

it.effect("a skipped item that returns after an empty result is delivered behind a filter and deduplication", () => {
  let calls = 0
  const returnLater = Effect.delay(Mails.use((mails) => mails.Add({ id: 1 })), "20 seconds")
  const withdraw = Effect.gen(function*() {
    yield* Mails.use((mails) => mails.Remove({ id: 2 }))
    yield* Effect.forkDetach(returnLater)
    return yield* failAfter("Remove", 1)
  })
  return Effect.map(
    run(Stream.changes(Stream.filter(watch, (mail) => mail !== null)), () => calls++ === 0 ? withdraw : Effect.void),
    (result) => assert.deepStrictEqual(result, { attempts: [1, 1], head: undefined })
  )
})

it.effect("a cancelled item is not retried if a filter rejects its successor", () =>
  Effect.map(
    run(Stream.filter(watch, (mail) => mail?.id === 1), isCancelled),
    (result) => assert.deepStrictEqual(result, { attempts: [1], head: 2 })
  ))

it.effect.each(
  [
    ["delivers the successor", watch, isCancelled],
    ["filters out only null", Stream.filter(watch, (mail) => mail !== null), ({ id }: Mail) => failAfter("Remove", id)]
  ] as const
)("a skip does not restart a stream that %s", ([, next, work]) =>
  Effect.gen(function*() {
    let starts = 0
    const { attempts } = yield* run(Stream.onStart(next, Effect.sync(() => starts++)), work)
    assert.deepStrictEqual([attempts, starts], [[1, 2], 1])
  }))
