/** Tests that move the `TestClock` by months and decades beside `RaftNode.layerMemory`. */
import { RaftNode } from "@effect-raft/node"
import * as Sql from "@effect-raft/sql"
import * as SqlQueue from "@effect-raft/sql/SqlQueue"
import * as Stores from "@effect-raft/stores"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Layer, Schema, Stream } from "effect"
import { Locks, Raft, Replicated } from "effect-raft"
import { PersistedQueue } from "effect/persistence"
import { TestClock } from "effect/testing"

const [day, newYear] = [86_400_000, Date.UTC(2027, 0, 1)]

const Times = Schema.Array(Schema.Finite)

class Alarms extends Replicated.Service<Alarms>()("test/Alarms", {
  state: Schema.Struct({ pending: Times, rung: Times }),
  commands: { Set: Replicated.command({ payload: { after: Schema.Finite }, success: Schema.Finite }) },
  queries: { Rung: Replicated.query({ success: Times }) }
}) {}

const alarmsIn = (time: "cluster" | "date") =>
  Alarms.toLayer(
    { pending: [], rung: [] },
    {
      Set: (state, { after }, _, now) => [{ ...state, pending: [...state.pending, now + after] }, now + after],
      Rung: ({ rung }) => rung
    },
    {
      time,
      due: ({ pending }) => Math.min(...pending),
      onDue: ({ pending, rung }, now) => ({ pending: pending.filter((at) => at > now), rung: [...rung, now] })
    }
  )

const set = (after: number) => Alarms.use((alarms) => alarms.Set({ after }))
const rung = Alarms.use((alarms) => alarms.Rung())
const lastIndex = Raft.Raft.use((raft) => Effect.map(raft.status, ({ last }) => last))

describe.each(["cluster", "date"] as const)("with time: %s", (time) => {
  it.effect("decades pass with one entry per deadline, beside a watch, locks, SQL and the stores", () =>
    Effect.gen(function*() {
      const watch = yield* Effect.forkChild(Stream.runCollect(Stream.take(Replicated.watch(Alarms, "Rung"), 3)))
      const first = yield* set(40 * 365 * day)
      yield* TestClock.adjust("1 minute")
      const before = yield* lastIndex
      yield* TestClock.setTime(newYear)
      const second = yield* set(30 * day)
      yield* TestClock.adjust("31 days")

      assert.strictEqual(second, newYear + 30 * day)
      assert.deepStrictEqual(yield* Fiber.join(watch), [[], [first], [first, second]])
      assert.strictEqual((yield* lastIndex) - before, 3)
    }).pipe(Effect.provide(Layer.provideMerge(
      Stores.layerStores(),
      RaftNode.layerMemory([alarmsIn(time), Locks.layer, Sql.service(), ...Stores.services])
    ))))

  it.effect.each([0, newYear, newYear + 123_457])(
    "deadlines a millisecond apart each fire on time, from %d",
    (start) =>
      Effect.gen(function*() {
        yield* TestClock.setTime(start)
        const deadlines = yield* Effect.forEach(Array.from({ length: 20 }, (_, index) => day + 1 + index), set)
        yield* TestClock.adjust(day)
        for (let count = 0; count <= deadlines.length; count++) {
          assert.deepStrictEqual(yield* rung, deadlines.slice(0, count))
          yield* TestClock.adjust(1)
        }
      }).pipe(Effect.provide(RaftNode.layerMemory([alarmsIn(time)])))
  )
})

describe("a worker that has waited for decades takes a job", () => {
  const program = Effect.gen(function*() {
    const mails = yield* PersistedQueue.make({ name: "mails", schema: Schema.String })
    const worker = yield* Effect.forkChild(mails.take(Effect.succeed))
    yield* TestClock.adjust("1 second")
    yield* TestClock.setTime(newYear)
    yield* mails.offer("welcome")
    assert.strictEqual(yield* Fiber.join(worker), "welcome")
    assert.isBelow(yield* lastIndex, 300)
  })

  it.effect("from the stores", () => {
    const queues = Layer.provide(Stores.layerQueues(), Stores.layerStores())
    return Effect.provide(program, Layer.provideMerge(queues, RaftNode.layerMemory(Stores.services)))
  })

  it.effect("from SQL", () =>
    Effect.provide(program, Layer.provideMerge(SqlQueue.layer(), RaftNode.layerMemory([Sql.service()]))))
})
