import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Exit, Metric, Option } from "effect"
import { LastResort } from "effect-raft/engine"
import * as Entries from "effect-raft/Entries"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import * as Raft from "effect-raft/Raft"
import { TestClock } from "effect/testing"
import * as Logs from "../../../../test/fixtures/Logs.ts"
import * as TestNodes from "../../../../test/fixtures/TestNodes.ts"

const { bytes, elapse, result, seeded } = TestNodes

type Nodes = TestNodes.TestNodes

const others = (nodes: Nodes, leader: TestNodes.Node): ReadonlyArray<TestNodes.Node> =>
  nodes.running().filter(({ id }) => id !== leader.id)

const propose = Effect.fnUntraced(function*(nodes: Nodes, command: string) {
  const leader = yield* nodes.awaitLeader
  assert.isTrue(Exit.isSuccess(yield* result(leader.raft.propose(bytes(command)))))
  return leader
})

const isRunning = (node: TestNodes.Node) => Effect.map(node.raft.status, ({ stopped }) => stopped === undefined)

describe("a node whose log is corrupt", () => {
  it.effect("does not vote until a leader has repaired its log, and explains why", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const leader = yield* propose(nodes, "a")
      yield* TestClock.adjust(1000)
      const [behind, damaged] = others(nodes, leader)
      if (behind === undefined || damaged === undefined) return assert.fail("expected two followers")
      yield* nodes.stop(behind.id)
      yield* result(leader.raft.propose(bytes("b")))
      yield* nodes.stop(leader.id)
      yield* nodes.stop(damaged.id)
      const { last } = damaged.disk.recovered.log
      MemoryStorage.damage(damaged.disk, last)

      // One node missed the entry and the other lost it. Together they must not elect a leader.
      yield* nodes.start(behind.id)
      yield* nodes.start(damaged.id)
      yield* TestClock.adjust(20_000)
      assert.strictEqual((yield* nodes.get(behind.id).raft.status).leader, undefined)
      const { reasons } = yield* nodes.get(damaged.id).raft.explain()
      assert.isTrue(reasons.some((reason) => reason.includes("has lost part of its log")), reasons.join("\n"))

      yield* nodes.start(leader.id)
      yield* propose(nodes, "c")
      yield* TestClock.adjust(1000)
      assert.isUndefined(damaged.disk.damaged)
      assert.isAtLeast(damaged.disk.recovered.log.last, last)

      // After the repair its vote counts again.
      yield* nodes.stop(leader.id)
      yield* propose(nodes, "d")
    })))
})

describe("a disk that has lost entries", () => {
  for (const isWitness of [false, true]) {
    it.effect(`is reported ${isWitness ? "by a witness" : "by its node"} while it runs, even after the repair`, () =>
      seeded(Effect.gen(function*() {
        const lines: Array<string> = []
        const nodes = yield* TestNodes.make(isWitness ? { witnesses: ["n3"] } : {}).pipe(
          Effect.provide(Logs.into(lines, "Warn"))
        )
        const leader = yield* propose(nodes, "a")
        for (const command of ["b", "c"]) yield* propose(nodes, command)
        yield* TestClock.adjust(1000)
        const { disk, id } = isWitness
          ? nodes.get("n3")
          : others(nodes, leader)[0] ?? assert.fail("there is no follower")
        yield* nodes.stop(id)
        const { last } = disk.recovered.log
        MemoryStorage.damage(disk, last - 1)
        yield* nodes.start(id).pipe(Effect.provide(Logs.into(lines, "Warn")))
        yield* TestClock.adjust(5000)

        assert.isUndefined(disk.damaged, "the leader has repaired it")
        const warning = `the disk of ${id} had lost entries ${last - 1} to ${last} when ${id} started. Check this disk`
        const { raft } = nodes.get(id)
        assert.isTrue(lines.some((line) => line.startsWith(warning)), lines.join("\n"))
        assert.isTrue((yield* raft.explain()).reasons.some((reason) => reason.startsWith(warning)))
        assert.isTrue((yield* raft.status).alarms.some(({ message }) => message.startsWith(warning)))
        const damaged = (yield* Metric.snapshot).filter((each) => each.id === "effect_raft_disks_damaged")
        const values = damaged.map((
          { attributes, state }
        ) => [attributes?.node, "value" in state && Number(state.value)])
        assert.deepStrictEqual(
          new Map(values.map(([node, value]) => [node, value])),
          new Map(nodes.running().map((node) => [node.id, node.id === id ? 1 : 0]))
        )
      })).pipe(Effect.provideService(Metric.MetricRegistry, new Map())))
  }
})

describe("a node whose disk was wiped", () => {
  it.effect("is ignored under its old ID, and stops when a leader rejects it", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const leader = yield* propose(nodes, "a")
      yield* TestClock.adjust(1000)
      const wiped = others(nodes, leader)[0]?.id ?? assert.fail("there is no follower")
      yield* nodes.stop(wiped)
      nodes.disks.delete(wiped)

      yield* nodes.start(wiped)
      const fatal = yield* elapse(nodes.get(wiped).raft.stopped, 3000)

      assert.isTrue(Exit.isSuccess(fatal) && fatal.value.message.includes("use another id"))
      // A restart would not help.
      const codes: Array<number> = []
      Raft.teardown(Exit.isSuccess(fatal) ? Exit.fail(fatal.value) : fatal, (code) => codes.push(code))
      assert.deepStrictEqual(codes, [78])
      const { reasons } = yield* (yield* nodes.awaitLeader).raft.explain()
      const advice = reasons.filter((reason) => reason.includes("different disk"))
      assert.match(advice.join("\n"), new RegExp(`^${wiped} connected with a different disk.*$`))
      yield* propose(nodes, "b")

      yield* nodes.stop(leader.id)
      yield* nodes.start(leader.id)
      const again = yield* nodes.get(leader.id).raft.explain()
      assert.match(again.reasons.join("\n"), new RegExp(`^${wiped} connected with a different disk than before`, "m"))
      // The alarm stays until an operator clears it, so it omits advice that may have been followed by then.
      assert.notInclude(again.reasons.join("\n"), `Remove ${wiped}`)
    })))

  it.effect("does not vote, so an entry that only it and a stopped node had acknowledged is not lost", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const leader = yield* propose(nodes, "a")
      yield* TestClock.adjust(1000)
      const [behind, wiped] = others(nodes, leader)
      if (behind === undefined || wiped === undefined) return assert.fail("expected two followers")
      yield* nodes.stop(behind.id)
      yield* result(leader.raft.propose(bytes("b")))
      yield* nodes.stop(leader.id)
      yield* nodes.stop(wiped.id)
      nodes.disks.delete(wiped.id)

      // One node missed the entry and the other was wiped. Together they must not elect a leader.
      yield* nodes.start(behind.id)
      yield* nodes.start(wiped.id)
      yield* TestClock.adjust(20_000)

      assert.strictEqual((yield* nodes.get(behind.id).raft.status).leader, undefined)
      yield* nodes.start(leader.id)
      const next = yield* nodes.awaitLeader
      assert.strictEqual(next.id, leader.id)
      yield* TestClock.adjust(1000)
      assert.deepStrictEqual(next.applied, ["a", "b"])
    })))

  it.effect("can rejoin under a new ID", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ config: { snapshotEntries: 20, entriesKept: 2 } })
      for (let count = 0; count < 50; count++) yield* propose(nodes, `${count}`)
      yield* TestClock.adjust(1000)
      const leader = yield* nodes.awaitLeader
      const gone = others(nodes, leader)[0]?.id ?? assert.fail("there is no follower")
      yield* nodes.stop(gone)
      yield* nodes.start("n4")

      assert.isTrue(Exit.isSuccess(yield* result(leader.raft.addVoter(TestNodes.member("n4")))))
      assert.isTrue(Exit.isSuccess(yield* result(leader.raft.remove(gone))))

      yield* propose(nodes, "last")
      yield* TestClock.adjust(1000)
      assert.deepStrictEqual(nodes.get("n4").applied, leader.applied)
    })))
})

describe("a witness", () => {
  it.effect("keeps a cluster of two available, stores no commands, never leads and serves no requests", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({
        forwards: true,
        witnesses: ["n3"],
        config: { snapshotEntries: 30, entriesKept: 5 }
      })
      const leader = yield* propose(nodes, "a")
      assert.notStrictEqual(leader.id, "n3")
      for (let count = 0; count < 70; count++) yield* propose(nodes, `${count}`)
      const other = others(nodes, leader).find(({ id }) => id !== "n3") ?? assert.fail("expected two followers")

      yield* nodes.stop(other.id)
      yield* propose(nodes, "b")
      yield* TestClock.adjust(1000)

      const witness = nodes.get("n3")
      const kinds = witness.disk.slabs.flatMap((slab) =>
        slab.ends.map((_, offset) => Entries.kindAt(slab, slab.first + offset))
      )
      assert.isFalse(kinds.includes(Entries.Kind.command))
      assert.isAbove((yield* witness.raft.status).snapshot, 0)
      assert.deepStrictEqual(witness.applied, [])
      assert.isTrue(Exit.isFailure(yield* result(witness.raft.read("count", { consistency: "stale" }))))
      const before = yield* Clock.currentTimeMillis
      const rejection = yield* result(Effect.flip(witness.raft.propose(bytes("c"))))
      assert.isTrue(Exit.isSuccess(rejection) && rejection.value._tag === "NotLeader")
      assert.isBelow((yield* Clock.currentTimeMillis) - before, 1000)
      yield* nodes.stop(leader.id)
      yield* nodes.start(other.id)
      yield* TestClock.adjust(10_000)
      // The other node lacks the newest entries, so the witness does not vote for it.
      assert.strictEqual((yield* nodes.get(other.id).raft.status).leader, undefined)
      yield* nodes.start(leader.id)
      assert.strictEqual((yield* nodes.awaitLeader).id, leader.id)
    })))

  it.effect("that was down catches up from an empty snapshot", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ witnesses: ["n3"], config: { snapshotEntries: 30, entriesKept: 5 } })
      yield* propose(nodes, "a")
      yield* nodes.stop("n3")
      for (let count = 0; count < 100; count++) yield* propose(nodes, `${count}`)

      yield* nodes.start("n3")
      const leader = yield* propose(nodes, "b")
      const { commit } = yield* leader.raft.status

      yield* nodes.until(
        Effect.map(nodes.get("n3").raft.status, (status) => status.commit >= commit ? Option.some(true) : Option.none())
      )
      assert.strictEqual(nodes.get("n3").disk.recovered.snapshot?.size, 0)
    })))
})

describe("the priority of a node", () => {
  it.effect("determines when it starts an election, and whether it ever does", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ priorities: { n1: 0, n2: 3, n3: 1 } })
      assert.strictEqual((yield* nodes.awaitLeader).id, "n2")

      yield* nodes.stop("n2")
      assert.strictEqual((yield* nodes.awaitLeader).id, "n3")

      yield* nodes.start("n2")
      yield* nodes.until(Effect.map(nodes.get("n2").raft.status, ({ leader }) => Option.fromUndefinedOr(leader)))
      yield* nodes.stop("n3")
      assert.strictEqual((yield* nodes.awaitLeader).id, "n2")
    })))
})

describe("when three of five nodes are permanently lost", () => {
  const lost = Effect.gen(function*() {
    const nodes = yield* TestNodes.make({ ids: ["n1", "n2", "n3", "n4", "n5"] })
    const leader = yield* propose(nodes, "a")
    yield* TestClock.adjust(1000)
    const gone = [leader, ...others(nodes, leader).slice(0, 2)].map(({ id }) => id)
    for (const id of gone) yield* nodes.stop(id)
    yield* TestClock.adjust(5000)
    return { nodes, gone }
  })

  const planned = Effect.fnUntraced(function*(nodes: Nodes) {
    const plan = LastResort.plan(yield* Effect.forEach(nodes.running(), ({ raft }) => raft.summary))
    return typeof plan === "string" ? assert.fail(plan) : plan
  })

  it.effect("the survivors continue after a forced reconfiguration and keep their data", () =>
    seeded(Effect.gen(function*() {
      const { gone, nodes } = yield* lost
      const plan = yield* planned(nodes)
      assert.deepStrictEqual([plan.lost, plan.mayLose], [[...gone].sort(), true])

      assert.isTrue(Exit.isSuccess(yield* result(nodes.get(plan.leader).raft.forceMembership(plan))))
      yield* propose(nodes, "b")
      yield* TestClock.adjust(3000)

      for (const node of nodes.running()) assert.deepStrictEqual(node.applied, ["a", "b"])
      const { members } = yield* nodes.get(plan.leader).raft.status
      assert.deepStrictEqual(members.map(({ role }) => role), ["voter", "voter"])
    })))

  it.effect("lost nodes that return do not vote once they learn of it, even after a restart", () =>
    seeded(Effect.gen(function*() {
      const { gone, nodes } = yield* lost
      const plan = yield* planned(nodes)
      yield* result(nodes.get(plan.leader).raft.forceMembership(plan))
      yield* propose(nodes, "b")

      // One node learns of the forced reconfiguration. Then the three are partitioned from the survivors.
      yield* nodes.start(gone[0] ?? "")
      yield* TestClock.adjust(3000)
      yield* nodes.stop(gone[0] ?? "")
      yield* nodes.network.partition([gone, plan.survivors])
      for (const id of gone) yield* nodes.start(id)
      yield* TestClock.adjust(20_000)

      const back = yield* Effect.forEach(gone, (id) => nodes.get(id).raft.status)
      const { reasons } = yield* nodes.get(gone[0] ?? "").raft.explain()
      assert.isTrue(reasons.some((reason) => reason.includes("an operator forced a membership")), reasons.join("\n"))
      // The two nodes that are still unaware of it are not a quorum of five.
      assert.deepStrictEqual(back.map(({ leader }) => leader), [undefined, undefined, undefined])
      yield* nodes.network.heal
      yield* TestClock.adjust(5000)
      const last = yield* propose(nodes, "c")
      assert.deepStrictEqual(last.applied, ["a", "b", "c"])
      for (const id of gone) assert.isTrue(yield* isRunning(nodes.get(id)))
    })))

  it.effect("a forced reconfiguration is rejected while a quorum is alive, or if the log changed since the plan", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const leader = yield* propose(nodes, "a")
      const summaries = yield* Effect.forEach(nodes.running(), ({ raft }) => raft.summary)
      assert.match(String(LastResort.plan(summaries)), /a quorum of voters remains/)
      const alone = LastResort.plan([yield* leader.raft.summary])
      if (typeof alone === "string") return assert.fail(alone)
      yield* propose(nodes, "b")

      const error = yield* result(Effect.flip(leader.raft.forceMembership(alone)))

      assert.isTrue(Exit.isSuccess(error) && error.value._tag === "MembershipError")
    })))
})
