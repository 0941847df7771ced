/** A sole node grows. The new members must get the state that it has served, and without a long replay. */
import { RunningClock } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer, Logger, Schedule, Schema } from "effect"
import { MemoryNetwork, MemoryStorage, Migration, Raft, RaftConfig, Replicated, Storage, Transport } from "effect-raft"

class Billing extends Replicated.Service<Billing>()("app/Billing", {
  state: Schema.Int,
  commands: { Charge: Replicated.command({}) },
  queries: { Total: Replicated.query({ success: Schema.Int }) }
}) {}

const plain = Billing.toLayer(0, { Charge: (total) => [total + 100, undefined], Total: (total) => total })
const taxed = Billing.toLayer(0, { Charge: (total) => [total + 120, undefined], Total: (total) => total })

const charge = Billing.use((billing) => billing.Charge())
const total = Billing.use((billing) => billing.Total())
const snapshot = Raft.Raft.use((raft) => raft.snapshot)
const beyondSnapshot = charge.pipe(Effect.andThen(snapshot), Effect.andThen(charge))

type Patch = (storage: Storage.Storage["Service"]) => Partial<Storage.Storage["Service"]>

const makeCluster = () => {
  const [network, disk] = [MemoryNetwork.make(), MemoryStorage.makeDisk()]
  const layerOf = (version: typeof plain, id: string, patch: Patch = () => ({})) => {
    const storage = MemoryStorage.make(id === "n1" ? disk : MemoryStorage.makeDisk())
    return version({ id, bootstrap: id === "n1" ? { members: [{ id, address: id }] } : undefined }).pipe(
      Layer.provide([
        Layer.effect(Storage.Storage, Effect.map(storage, (made) => ({ ...made, ...patch(made) }))),
        Layer.succeed(Transport.Transport, network)
      ]),
      Layer.fresh
    )
  }
  /** Deploys `taxed` on n1, adds two members, and returns the totals of all three. */
  const grow = (patch?: Patch, isEager = false, version = taxed) =>
    Effect.gen(function*() {
      const nodes = yield* Effect.forEach(
        ["n1", "n2", "n3"],
        (id) => Layer.build(layerOf(version, id, id === "n1" ? patch : undefined))
      )
      if (!isEager) yield* Effect.provide(Raft.ready, nodes[0]!)
      for (const id of ["n2", "n3"]) yield* Context.get(nodes[0]!, Raft.Raft).addVoter({ id, address: id })
      yield* Effect.sleep("5 seconds")
      return yield* Effect.forEach(nodes, (node) => Effect.provide(total, node))
    }).pipe(Effect.scoped)
  return { disk, grow, layerOf }
}

const inVirtualTime = Effect.provide([RunningClock.layer, Logger.layer([])])

it.effect("new members do not replay the entries that a snapshot covers", () =>
  Effect.gen(function*() {
    const { disk, grow, layerOf } = makeCluster()
    yield* Effect.provide(Effect.andThen(charge, snapshot), layerOf(plain, "n1"))
    assert.strictEqual(disk.recovered.log.boundary.index, 1)
    assert.deepStrictEqual(yield* grow(), [100, 100, 100])
  }).pipe(inVirtualTime))

it.effect("new members wait for the snapshot that replaces an overruled log", () =>
  Effect.gen(function*() {
    const { grow, layerOf } = makeCluster()
    yield* Effect.provide(beyondSnapshot, layerOf(plain, "n1"))
    const slow: Patch = ({ takeSnapshot }) => ({ takeSnapshot: (...args) => Effect.delay(takeSnapshot(...args), 4000) })
    assert.deepStrictEqual(yield* grow(slow), [200, 200, 200])
  }).pipe(inVirtualTime))

it.effect("a member that is added during the replay waits until the checkpoint has overruled it", () =>
  Effect.gen(function*() {
    const { grow, layerOf } = makeCluster()
    yield* Effect.provide(beyondSnapshot, layerOf(plain, "n1"))
    const slow: Patch = ({ write }) => ({ write: (...args) => Effect.delay(Effect.suspend(() => write(...args)), 20) })
    assert.deepStrictEqual(yield* grow(slow, true), [200, 200, 200])
  }).pipe(inVirtualTime))

it.effect("new members get the values that a migration step has drawn on the sole node", () =>
  Effect.gen(function*() {
    const { grow, layerOf } = makeCluster()
    yield* Effect.provide(Effect.all([beyondSnapshot, snapshot]), layerOf(plain, "n1"))
    let draws = 0
    const Sum = Schema.Struct({ sum: Schema.Int })
    const drawing = Replicated.Service<Billing>()("app/Billing", {
      state: Sum,
      commands: { Charge: Replicated.command({}) },
      queries: { Total: Replicated.query({ success: Schema.Int }) }
    }).toLayer(
      { sum: 0 },
      { Charge: (state) => [state, undefined], Total: ({ sum }) => sum },
      { migrations: [Migration.convert(Schema.Int, Sum, () => ({ sum: ++draws }))] }
    )
    assert.lengthOf(new Set(yield* grow(undefined, false, drawing)), 1)
  }).pipe(inVirtualTime))

it.effect("adding a member fails with the cause while the snapshot fails", () =>
  Effect.gen(function*() {
    const { grow, layerOf } = makeCluster()
    yield* Effect.provide(charge, layerOf(plain, "n1"))
    const error = yield* Effect.flip(grow(() => ({ takeSnapshot: () => Effect.die(new Error("the disk is full")) })))
    assert.match(String(error), /starts from a snapshot, but n1 could not take one: .*the disk is full/)
  }).pipe(inVirtualTime))

class Notes extends Replicated.Service<Notes>()("app/Notes", {
  state: Schema.String,
  commands: { Set: Replicated.command({ payload: { text: Schema.String, copies: Schema.Int } }) },
  queries: {}
}) {}

const notes = Notes.toLayer("", { Set: (_, { copies, text }) => [text.repeat(copies), undefined] })

// The sizes of the state and the log are in units of 100 kB.
it.effect.each([
  { when: "the log exceeds a quarter of the snapshot", state: 60, log: 17, isTaken: true },
  { when: "the log is below a quarter of the snapshot", state: 60, log: 13, isTaken: false },
  { when: "the log is short", state: 1, log: 5, isTaken: false },
  { when: "the member is a witness", state: 1, log: 13, isWitness: true, isTaken: false },
  { when: "snapshots are off", state: 1, log: 13, config: { snapshotBytes: 0, snapshotEntries: 0 }, isTaken: false },
  { when: "snapshots fail", state: 1, log: 13, fails: true, isTaken: false }
])("a member is added if $when (new snapshot: $isTaken)", ({ config = {}, fails, isTaken, isWitness, log, state }) => {
  let isFull = false
  const storage = Effect.map(MemoryStorage.make(MemoryStorage.makeDisk()), (made): Storage.Storage["Service"] => ({
    ...made,
    takeSnapshot: (index, bytes) => isFull ? Effect.die(new Error("the disk is full")) : made.takeSnapshot(index, bytes)
  }))
  const node = notes({ id: "n1", bootstrap: { members: [{ id: "n1", address: "n1" }] } }).pipe(
    Layer.provide([
      Layer.effect(Storage.Storage, storage),
      Layer.succeed(Transport.Transport, MemoryNetwork.make()),
      RaftConfig.layer(config)
    ])
  )
  const set = (copies: number) => Notes.use((service) => service.Set({ text: "x".repeat(100_000), copies }))
  return Effect.gen(function*() {
    const raft = yield* Raft.Raft
    const before = yield* Effect.andThen(set(state), snapshot)
    yield* Effect.replicateEffect(set(1), log)
    yield* Effect.sleep("1 second")
    isFull = fails === true
    yield* raft.addLearner({ id: "n2", address: "n2", ...isWitness && { isWitness } })
    const status = yield* raft.status
    assert.deepStrictEqual([status.members.length, status.snapshot >= before + log], [2, isTaken])
  }).pipe(Effect.provide(node), inVirtualTime)
})

// The CLI repeats its request every 10 seconds. A snapshot that ends after the change would restart the transfer.
it.effect.each([
  { kind: "required", hasSnapshot: false },
  { kind: "optional", hasSnapshot: true }
])("repeated requests for a member all wait for one slow $kind snapshot", ({ hasSnapshot }) => {
  let [started, ended] = [0, 0]
  const storage = Effect.map(MemoryStorage.make(MemoryStorage.makeDisk()), (made): Storage.Storage["Service"] => ({
    ...made,
    takeSnapshot: (index, bytes) => {
      started++
      return Effect.tap(Effect.delay(made.takeSnapshot(index, bytes), 4000), Effect.sync(() => ended++))
    }
  }))
  const node = notes({ id: "n1", bootstrap: { members: [{ id: "n1", address: "n1" }] } }).pipe(
    Layer.provide([Layer.effect(Storage.Storage, storage), Layer.succeed(Transport.Transport, MemoryNetwork.make())])
  )
  const write = Effect.replicateEffect(
    Notes.use((service) => service.Set({ text: "x".repeat(100_000), copies: 1 })),
    13
  )
  return Effect.gen(function*() {
    const raft = yield* Raft.Raft
    if (hasSnapshot) yield* Effect.andThen(write, snapshot)
    const expected = ended + 1
    const requestAt = Effect.fnUntraced(function*(millis: number) {
      yield* Effect.delay(write, millis)
      yield* Effect.sleep("1 second")
      yield* Effect.retry(raft.addLearner({ id: "n2", address: "n2" }), { schedule: Schedule.spaced(200), times: 1 })
      assert.deepStrictEqual({ started, ended }, { started: expected, ended: expected })
    })
    yield* Effect.forEach([0, 2000], requestAt, { concurrency: 2 })
  }).pipe(Effect.provide(node), inVirtualTime)
})
