/** A cluster gains a part, or typed services, in a rolling upgrade. */
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Layer } from "effect"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import * as Part from "effect-raft/Part"
import * as Raft from "effect-raft/Raft"
import * as Replicated from "effect-raft/Replicated"
import { QuorumBootstrap } from "effect-raft/shared/QuorumBootstrap"
import * as Text from "effect-raft/shared/Text"
import { StateMachine } from "effect-raft/StateMachine"
import { TestClock } from "effect/testing"
import { member, result, seeded } from "../../../../../test/fixtures/TestNodes.ts"
import * as FakePart from "./FakePart.ts"
import * as MixedCluster from "./MixedCluster.ts"

const { Counter, errorOf, eventually, run } = MixedCluster

const typedOnly: MixedCluster.NodeOf = (_, options) => MixedCluster.counter()(options)

/** The part's state machine on a plain node, as an application ran it before there were parts. */
const plain: MixedCluster.NodeOf = (disk, options) => {
  disk.clear()
  return Layer.provide(
    Raft.layer({ ...options, forwards: true }),
    Layer.succeed(StateMachine, FakePart.machineOf(disk))
  )
}

const upgraded = MixedCluster.mixed({ isUnprefixed: true })

const config = { requestTimeout: 2000, entriesKept: 1 }

it.effect("a part's commands wait until all members run it, also those of Raft.propose", () =>
  seeded(Effect.gen(function*() {
    const { alarms, all, awaitLeader, get, restart } = yield* MixedCluster.make({ node: typedOnly, config })
    yield* run(get("n1").counter.Add({ amount: 1 }))
    for (const id of ["n1", "n2"]) yield* Effect.andThen(restart(id, upgraded), awaitLeader)
    const { counter, raft, words } = get("n1")
    assert.strictEqual(yield* run(counter.Add({ amount: 1 })), 2)
    assert.deepInclude(yield* errorOf(words.propose("early")), { _tag: "Busy", kind: "ServicePending" })
    assert.include((yield* errorOf(raft.propose("#early"))).message, "test/Words is unavailable until all members")
    const waiting = yield* Effect.forkChild(words.propose("a"))
    yield* restart("n3", upgraded)
    assert.strictEqual(yield* run(Fiber.join(waiting)), 1)
    get("n1").disk.delay = 10
    assert.strictEqual(yield* run(raft.propose("#b")), 2)
    for (const node of all()) assert.deepStrictEqual(yield* run(node.words.read(undefined)), ["a", "b"])
    yield* TestClock.adjust(2000)
    assert.deepStrictEqual(yield* alarms, [])
  })))

it.effect("typed commands wait until all members run them, on members and remote clients", () =>
  seeded(Effect.gen(function*() {
    const { awaitLeader, get, restart, transport } = yield* MixedCluster.make({ node: plain, config })
    yield* run(get("n1").raft.propose("#a"))
    for (const id of ["n1", "n2"]) yield* Effect.andThen(restart(id, upgraded), awaitLeader)
    const { counter, raft, words } = get("n1")
    const client = Replicated.client([Counter], { members: [member("n1")], requestTimeout: 1000 })
    const remotely = Effect.provide(Counter.use(({ Add }) => Add({ amount: 1 })), Layer.provide(client, transport))
    assert.strictEqual(yield* run(words.propose("b")), 2)
    assert.deepInclude(yield* errorOf(counter.Add({ amount: 1 })), { _tag: "Busy", kind: "ServicePending" })
    assert.include((yield* errorOf(counter.Add({ amount: 1 }))).message, ": n3 does not advertise the service;")
    assert.strictEqual((yield* errorOf(raft.propose(`["Add",{"amount":1}]`)))._tag, "Busy")
    assert.notStrictEqual((yield* result(remotely))._tag, "Success")
    assert.deepStrictEqual(get("n3").disk.content.items, ["a", "b"])
    yield* Effect.andThen(restart("n3", upgraded), awaitLeader)
    assert.deepStrictEqual(yield* run(Effect.all([counter.Add({ amount: 1 }), remotely])), [1, 2])
  })))

it.effect.each(["typed services", "a part"])(
  "old members that run %s install snapshots of upgraded ones",
  (kind) =>
    seeded(Effect.gen(function*() {
      const node = kind === "a part" ? plain : typedOnly
      const { awaitLeader, get, restart, start, stop } = yield* MixedCluster.make({ node, config })
      const write = Effect.suspend(() => run(get("n1").raft.propose(kind === "a part" ? "#a" : `["Add",{"amount":1}]`)))
      yield* write
      yield* run(get("n1").raft.snapshot)
      for (const id of ["n1", "n2"]) yield* Effect.andThen(restart(id, upgraded), awaitLeader)
      yield* Effect.andThen(stop("n3"), awaitLeader)
      yield* Effect.all([write, write, write, TestClock.adjust(2000)])
      for (const id of ["n1", "n2"]) yield* run(get(id).raft.snapshot)
      // One member catches up, and another is rolled back.
      for (const old of [yield* start("n3"), yield* restart("n2")]) {
        if (kind === "a part") assert.deepStrictEqual(yield* run(old.raft.read(undefined)), ["a", "a", "a", "a"])
        else assert.strictEqual(yield* run(old.counter.Total()), 4)
      }
    }))
)

it.effect.each([false, true])(
  "after the upgrade, a node without the part is blocked (snapshot: %s)",
  (hasSnapshot) =>
    seeded(Effect.gen(function*() {
      const { followers: [follower], leader, restart } = yield* MixedCluster.make()
      yield* run(Effect.all([leader.counter.Add({ amount: 1 }), follower!.words.propose("a")]))
      if (hasSnapshot) yield* run(follower!.raft.snapshot)
      const { raft } = yield* restart(follower!.id, typedOnly)
      yield* eventually(
        Effect.map(raft.explain(), ({ reasons }) => reasons.join().includes("stopped applying entries"))
      )
      if (hasSnapshot) assert.include((yield* raft.explain()).reasons.join(), "the state of test/Words, which")
      assert.notInclude((yield* raft.explain()).reasons.join(), "schema")
      assert.isUndefined((yield* raft.status).stopped)
    }))
)

it.effect("a typed-only node does not blame its schema for the snapshot of a part that ran alone", () =>
  seeded(Effect.gen(function*() {
    const { followers: [follower], restart } = yield* MixedCluster.make({ node: plain })
    yield* run(Effect.andThen(follower!.raft.propose("#a"), follower!.raft.snapshot))
    const { raft } = yield* restart(follower!.id, typedOnly)
    yield* eventually(Effect.map(raft.explain(), ({ reasons }) => reasons.join().includes("state of another service")))
  })))

it.effect("a part receives its capabilities in log order, and runs its own admission check", () =>
  seeded(Effect.gen(function*() {
    const checkFor: Part.Machine["checkFor"] = (_, agreed = []) => ({
      isUniform: agreed.includes("words-2"),
      obstacle: (command) =>
        typeof command !== "string" && Text.decode(command) === "#two" && !agreed.includes("words-2")
          ? { reason: "it needs words-2" }
          : undefined
    })
    const { leader, restart } = yield* MixedCluster.make({ ids: ["n1"], node: MixedCluster.mixed({ checkFor }) })
    yield* run(leader.words.propose("a"))
    assert.include((yield* errorOf(leader.words.propose("two"))).message, "it needs words-2")
    leader.disk.clear()
    leader.disk.delay = 500
    const { disk, words } = yield* restart("n1", MixedCluster.mixed({ checkFor, abilities: ["words-2"] }))
    yield* TestClock.adjust(2000)
    assert.strictEqual(yield* run(words.propose("two")), 2)
    assert.strictEqual(disk.agreements.find(([agreed]) => agreed.includes("words-2"))?.[1], 1)
  })))

it.effect("bytes of no service are rejected before they enter the log", () =>
  seeded(Effect.gen(function*() {
    const { leader: { counter, raft } } = yield* MixedCluster.make({ ids: ["n1"] })
    yield* run(counter.Add({ amount: 1 }))
    const { last } = yield* raft.status
    for (const command of ["", "text", Uint8Array.of(0xff, 0x50, 1, 0x78)]) {
      assert.include(String(yield* result(raft.propose(command))), "which hosts typed services")
    }
    assert.strictEqual((yield* raft.status).last, last)
  })))

it("a node rejects services that cannot share it", () => {
  const disk = new FakePart.FakeDisk()
  const words = FakePart.make(FakePart.Words, disk, { isUnprefixed: true })
  const names = FakePart.make(FakePart.Names, disk, { isUnprefixed: true })
  assert.throws(() => Replicated.node([words, words], { id: "n1" }), "test/Words is listed twice")
  assert.throws(() => Replicated.node([words, names], { id: "n1" }), "only one of test/Words, test/Names")
  assert.throws(() => Part.make({ ...words.definition, id: "é".repeat(128) }), "1 to 255 bytes, but has 256")
  assert.hasAllKeys(Replicated.describe([words, MixedCluster.counter()]).payloads, ["Add"])
})

it.effect("a typed command that waits for the upgrade fails when its node stops", () =>
  seeded(Effect.gen(function*() {
    const { restart, stop } = yield* MixedCluster.make({ node: plain })
    const { counter } = yield* restart("n1", upgraded)
    const waiting = yield* Effect.forkChild(counter.Add({ amount: 1 }), { startImmediately: true })
    yield* stop("n1")
    for (const call of [Fiber.join(waiting), counter.Add({ amount: 1 })]) {
      assert.deepInclude(yield* errorOf(call), { _tag: "Fatal", reason: "Stopped" })
    }
  })))

const alone = (isUnprefixed: boolean): MixedCluster.NodeOf => (disk, options) =>
  Part.make({ ...FakePart.make(FakePart.Words, disk, { isUnprefixed }).definition, id: `part/${isUnprefixed}` })(
    options
  )

const kinds = { typed: typedOnly, unprefixed: alone(true), prefixed: alone(false) }
const names = ["typed", "unprefixed", "prefixed"] as const
const replacements = names.flatMap((from) =>
  names.flatMap((to) => to === from ? [] : [false, true].map((hasSnapshot) => ({ from, to, hasSnapshot })))
)

it.effect.each(replacements)(
  "replacing the only service with another kind skips nothing, and can be undone (%j)",
  ({ from, hasSnapshot, to }) =>
    seeded(Effect.gen(function*() {
      const { alarms, get, restart, start, stop } = yield* MixedCluster.make({ ids: ["n1"], node: kinds[from] })
      const write = (kind: string) =>
        Effect.suspend((): Effect.Effect<unknown, unknown> =>
          kind === "typed" ? get("n1").counter.Add({ amount: 1 }) : get("n1").words.propose("a")
        )
      yield* run(write(from))
      if (hasSnapshot) yield* run(get("n1").raft.snapshot)
      const started = yield* result(restart("n1", kinds[to]))
      if (started._tag === "Success") yield* Effect.andThen(result(write(to)), stop("n1"))
      if (!hasSnapshot) assert.include(String(started._tag === "Failure" && started), "another kind of service")
      yield* start("n1")
      assert.strictEqual(yield* run(write(from)), 2)
      assert.deepStrictEqual(yield* alarms, [])
    }))
)

it.effect.each(replacements.filter(({ hasSnapshot }) => !hasSnapshot))(
  "a new member that runs another kind of service receives no entries (%j)",
  ({ from, to }) =>
    seeded(Effect.gen(function*() {
      const { disks, leader, restart, start } = yield* MixedCluster.make({ ids: ["n1"], node: kinds[from] })
      yield* from === "typed" ? run(leader.counter.Add({ amount: 1 })) : run(leader.words.propose("a"))
      disks.set("n2", { log: MemoryStorage.makeDisk(), part: new FakePart.FakeDisk() })
      const wrong = yield* start("n2", (disk, { id }) => kinds[to](disk, { id }))
      yield* result(leader.raft.changeMembership({ _tag: "AddLearner", member: member("n2") }))
      yield* TestClock.adjust(2000)
      assert.strictEqual((yield* wrong.raft.status).last, 0)
      assert.include((yield* leader.raft.explain()).reasons.join(), "no service in common")

      const right = yield* restart("n2", (disk, { id }) => kinds[from](disk, { id }))
      const { last } = yield* leader.raft.status
      yield* eventually(Effect.map(right.raft.status, ({ applied }) => applied >= last))
      assert.notInclude((yield* leader.raft.explain()).reasons.join(), "no service in common")
    }))
)

it.effect.each([false, true])(
  "an initial member may run another kind of service only as a witness (%s)",
  (isWitness) =>
    seeded(Effect.gen(function*() {
      const bootstrap = { members: [member("n1"), member("n2"), { ...member("n3"), ...isWitness && { isWitness } }] }
      const node: MixedCluster.NodeOf = (disk, { id }) =>
        kinds[id === "n3" ? "typed" : "unprefixed"](disk, { id, bootstrap })
      const { get } = yield* Effect.provideService(MixedCluster.make({ node }), QuorumBootstrap, !isWitness)
      yield* Effect.andThen(run(get("n1").words.propose("a")), TestClock.adjust(2000))
      const [first, third] = [yield* get("n1").raft.status, yield* get("n3").raft.status]
      assert.strictEqual(third.last === first.last, isWitness)
    }))
)

it.effect.each([false, true])(
  "a typed command with leading whitespace is replayed (upgraded: %s)",
  (isUpgraded) =>
    seeded(Effect.gen(function*() {
      const { leader, restart } = yield* MixedCluster.make({ ids: ["n1"], node: typedOnly })
      yield* run(leader.raft.propose(`\n  ["Add",{"amount":2}]`))
      if (isUpgraded) yield* run(leader.counter.Add({ amount: 0 }))
      const { counter } = yield* restart("n1", isUpgraded ? upgraded : typedOnly)
      assert.strictEqual(yield* run(counter.Total()), 2)
    }))
)
