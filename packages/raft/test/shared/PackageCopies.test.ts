import { RaftNode } from "@effect-raft/node"
import * as RunningClock from "@effect-raft/testing/RunningClock"
import { assert, it, vi } from "@effect/vitest"
import { Cron, Deferred, Effect, Equal, Exit, Layer, Option, Random, Schema, Scope } from "effect"
import { EventEmitter } from "node:events"
import { secondCopy } from "../../../../test/fixtures/secondCopy.ts"
import * as One from "../../src/index.ts"
import * as ProcessSignals from "../../src/internal/hosting/processSignals.ts"
import * as UniqueIds from "../../src/internal/primitives/uniqueIds.ts"
import { MissingService } from "../../src/shared/MissingService.ts"

const Other = secondCopy<typeof One>("raft/src/index.ts")
const entries = Array.from({ length: 100 }, (_, key) => [key, -key - 1] as const)

it("an error is an instance of its class in another copy, and of no subclass or other class", () => {
  assert.notStrictEqual(Other.RaftError.Busy, One.RaftError.Busy)
  const types = [One.RaftError.Busy, MissingService, class extends One.RaftError.Busy {}, One.RaftError.Unknown]
  const matches = (value: unknown) => types.map((type) => value instanceof type)
  assert.deepStrictEqual(matches(new Other.RaftError.Busy({ retryAfter: 1 })), [true, false, false, false])
  assert.deepStrictEqual(matches(new MissingService({ retryAfter: 1 })), [true, true, false, false])
  for (const value of [null, { _tag: "Busy" }, Object.create(null)]) assert.notInclude(matches(value), true)
})

it("another copy reads, compares and validates a SortedMap", () => {
  const map = One.SortedMap.fromIterable(entries)
  assert.deepStrictEqual(Other.SortedMap.get(map, 70), Option.some(-71))
  assert.isTrue(Equal.equals(map, Other.SortedMap.fromIterable(entries)))
  assert.isTrue(Schema.is(Other.SortedMap.schema(Schema.Int, Schema.Int))(map))
  assert.isFalse(Other.Table.isTable(map))
})

it("another copy queries, updates and validates a Table", () => {
  const schemaIn = ({ Table }: typeof One) =>
    Table.schema(Schema.Int, Schema.Int, { indexes: { byRow: (row) => [row] } })
  const table = Other.Table.remove(One.Table.fromIterable(schemaIn(One), entries), 99)
  assert.deepStrictEqual([...Other.Table.range(table, "byRow", { to: [-98] })], [[98, -99]])
  assert.isTrue(Schema.is(schemaIn(Other))(table))
})

it.effect("another copy waits until a node is ready", () =>
  Effect.gen(function*() {
    const exit = yield* Other.Raft.ready.pipe(Effect.provide(RaftNode.layerMemory([])), Effect.exit)
    assert.deepStrictEqual(exit, Exit.void)
  }))

it.effect("two copies cannot run different cron jobs with one name", () =>
  Effect.gen(function*() {
    const jobIn = ({ ReplicatedCron }: typeof One, cron: string) =>
      ReplicatedCron.make({ name: "job", cron: Cron.parseUnsafe(cron), execute: Effect.void })
    const jobs = Layer.merge(jobIn(One, "0 * * * *"), jobIn(Other, "1 * * * *"))
    const exit = yield* jobs.pipe(Layer.provide(RaftNode.layerMemory([])), Layer.build, Effect.asVoid, Effect.exit)
    assert.match(String(exit), /two cron jobs are named job/)
  }))

it.effect("the nodes of two copies share one SIGHUP listener until the last node stops", () =>
  Effect.gen(function*() {
    const other = secondCopy<typeof ProcessSignals>("raft/src/internal/hosting/processSignals.ts")
    const [host, first, second] = [new EventEmitter(), yield* Scope.make(), yield* Scope.make()]
    // The real process also counts the nodes that other test files have killed.
    vi.stubGlobal(
      "process",
      Object.create(process, { on: { value: host.on.bind(host) }, off: { value: host.off.bind(host) } })
    )
    yield* Effect.addFinalizer(() => Effect.sync(() => vi.unstubAllGlobals()))
    const steps = [
      Scope.provide(ProcessSignals.install, first),
      Scope.provide(other.install, second),
      Scope.close(first, Exit.void),
      Scope.close(second, Exit.void)
    ]
    const added = yield* Effect.forEach(steps, Effect.map(() => host.listenerCount("SIGHUP")))
    assert.deepStrictEqual(added, [1, 1, 1, 0])
  }))

it.effect("two copies generate different IDs from one seed at one time", () =>
  Effect.gen(function*() {
    const other = secondCopy<typeof UniqueIds>("raft/src/internal/primitives/uniqueIds.ts")
    const idIn = (copy: typeof UniqueIds) => Random.withSeed(copy.generateNumber("session"), 1)
    assert.notStrictEqual(yield* idIn(UniqueIds), yield* idIn(other))
  }))

it.effect("another copy runs a cron job on a node", () =>
  Effect.gen(function*() {
    const ran = yield* Deferred.make<string>()
    const execute = Deferred.succeed(ran, "ran")
    const job = Other.ReplicatedCron.make({ name: "job", cron: Cron.parseUnsafe("* * * * * *"), execute })
    const layer = Layer.provide(job, RaftNode.layerMemory([]))
    assert.strictEqual(yield* Effect.provide(Deferred.await(ran), layer), "ran")
  }).pipe(Effect.provide(RunningClock.layer)))
