import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Fiber, Option } from "effect"
import type { Membership } from "effect-raft/engine"
import { TestClock } from "effect/testing"
import * as TestNodes from "../../../../test/fixtures/TestNodes.ts"
import * as TestClients from "../clusters/TestClients.ts"

const { bytes, elapse, member, result, seeded, until } = TestNodes

const addVoter = (id: string): Membership.Change => ({ _tag: "AddVoter", member: member(id) })
const addLearner = (id: string): Membership.Change => ({ _tag: "AddLearner", member: member(id) })
const remove = (id: string): Membership.Change => ({ _tag: "Remove", id })
const promote = (id: string): Membership.Change => ({ _tag: "Promote", id })
const demote = (id: string): Membership.Change => ({ _tag: "Demote", id })
const replace = (...ids: ReadonlyArray<string>): Membership.Change => ({
  _tag: "Replace",
  members: ids.map(member),
  voters: ids
})

/** Requests a membership change on the leader and waits until it completes. */
const change = Effect.fnUntraced(function*(nodes: TestNodes.TestNodes, request: Membership.Change) {
  const leader = yield* nodes.awaitLeader
  const exit = yield* result(leader.raft.changeMembership(request))
  if (Exit.isFailure(exit)) assert.fail(`${request._tag}: ${exit.cause}`)
  return exit.value
})

/** Returns the error with which a change fails. */
const rejectionOf = Effect.fnUntraced(function*(node: TestNodes.Node, request: Membership.Change, expected?: number) {
  const exit = yield* result(Effect.flip(node.raft.changeMembership(request, { expected })))
  return Exit.isSuccess(exit) ? exit.value : assert.fail(`${request._tag} was not rejected`)
})

/** Formats a node's view of the members, such as `n1 n2 n3?`. A question mark denotes a non-voter. */
const membersOf = (node: TestNodes.Node) =>
  Effect.map(
    node.raft.status,
    ({ members }) => members.map(({ id, role }) => (role === "voter" ? id : `${id}?`)).join(" ")
  )

const untilMembers = (node: TestNodes.Node, expected: string) =>
  until(Effect.map(membersOf(node), (members) => members === expected ? Option.some(node) : Option.none()))

const termOf = (node: TestNodes.Node) => Effect.map(node.raft.status, ({ term }) => term)

describe("a cluster", () => {
  it.effect("grows from one to three to five and shrinks again while clients write, and loses nothing", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ ids: ["n1"] })
      const clients = yield* TestClients.start(nodes)
      for (const id of ["n2", "n3", "n4", "n5"]) {
        yield* nodes.start(id)
        yield* change(nodes, addVoter(id))
      }
      const all = nodes.running()
      for (const node of all) yield* untilMembers(node, "n1 n2 n3 n4 n5")
      const middle = clients.acknowledged.length

      for (const id of ["n2", "n4"]) {
        yield* change(nodes, remove(id))
        yield* TestClock.adjust(1000)
        yield* nodes.stop(id)
      }
      yield* change(nodes, remove("n5"))
      yield* change(nodes, remove("n3"))
      yield* TestClock.adjust(1000)

      assert.isAbove(middle, 20)
      assert.isAbove(clients.acknowledged.length, middle + 20)
      assert.strictEqual(yield* membersOf(nodes.get("n1")), "n1")
      yield* clients.settle(["n1"])
    })))

  it.effect("replicates its whole log to added nodes", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const clients = yield* TestClients.start(nodes)
      yield* TestClock.adjust(1000)

      for (const id of ["n4", "n5"]) {
        yield* nodes.start(id)
        yield* change(nodes, addVoter(id))
      }
      yield* TestClock.adjust(1000)

      yield* clients.settle(["n1", "n2", "n3", "n4", "n5"])
    })))

  it.effect("can be replaced entirely in one change, and the new nodes have all acknowledged data", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const clients = yield* TestClients.start(nodes)
      yield* TestClock.adjust(500)
      for (const id of ["n4", "n5", "n6"]) yield* nodes.start(id)

      yield* change(nodes, replace("n4", "n5", "n6"))
      yield* TestClock.adjust(1000)
      for (const id of ["n1", "n2", "n3"]) yield* nodes.stop(id)
      const leader = yield* nodes.awaitLeader
      const before = clients.acknowledged.length
      yield* TestClock.adjust(1000)

      assert.include(["n4", "n5", "n6"], leader.id)
      assert.strictEqual(yield* membersOf(leader), "n4 n5 n6")
      assert.isAbove(clients.acknowledged.length, before)
      yield* clients.settle(["n4", "n5", "n6"])
    })))

  it.effect("keeps working after a follower and then the leader are removed", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ ids: ["n1", "n2", "n3", "n4"] })
      const clients = yield* TestClients.start(nodes)
      const leader = yield* nodes.awaitLeader
      const follower = nodes.running().find((node) => node.id !== leader.id) ?? leader

      yield* change(nodes, remove(follower.id))
      assert.strictEqual((yield* nodes.awaitLeader).id, leader.id)
      yield* change(nodes, remove(leader.id))
      const next = yield* nodes.awaitLeader
      const before = clients.acknowledged.length
      yield* TestClock.adjust(1000)

      assert.notStrictEqual(next.id, leader.id)
      assert.isAbove(clients.acknowledged.length, before)
      yield* clients.settle(["n1", "n2", "n3", "n4"].filter((id) => id !== leader.id && id !== follower.id))
    })))
})

describe("a removed node", () => {
  it.effect("that was a follower learns of its removal, and does not disrupt the cluster", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const leader = yield* nodes.awaitLeader
      const removed = nodes.running().find((node) => node.id !== leader.id) ?? leader
      const rest = nodes.running().filter((node) => node !== removed).map(({ id }) => id).join(" ")

      yield* change(nodes, remove(removed.id))
      yield* untilMembers(removed, rest)
      const term = yield* termOf(leader)
      yield* TestClock.adjust(20_000)

      assert.strictEqual(yield* termOf(leader), term)
      assert.strictEqual(yield* termOf(removed), term)
      assert.strictEqual((yield* removed.raft.status).role, "follower")
      assert.strictEqual((yield* nodes.awaitLeader).id, leader.id)
    })))

  it.effect("that was the leader steps down when its removal is committed, and causes no further election", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const leader = yield* nodes.awaitLeader
      const before = yield* termOf(leader)

      yield* change(nodes, remove(leader.id))
      const next = yield* nodes.awaitLeader
      const term = yield* termOf(next)
      yield* TestClock.adjust(20_000)

      assert.notStrictEqual(next.id, leader.id)
      assert.strictEqual((yield* leader.raft.status).role, "follower")
      assert.strictEqual(yield* termOf(next), term)
      assert.strictEqual(term, before + 1)
      const error = yield* result(Effect.flip(leader.raft.propose(bytes("late"))))
      assert.isTrue(Exit.isSuccess(error) && error.value._tag === "NotLeader")
    })))

  it.effect("that was down during its removal does not disrupt the cluster when it restarts", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const leader = yield* nodes.awaitLeader
      const offline = nodes.running().find((node) => node.id !== leader.id) ?? leader
      yield* nodes.stop(offline.id)
      yield* change(nodes, remove(offline.id))
      yield* TestClock.adjust(5000)
      const term = yield* termOf(leader)

      yield* nodes.start(offline.id)
      yield* TestClock.adjust(20_000)

      assert.strictEqual(yield* termOf(leader), term)
      assert.strictEqual((yield* nodes.awaitLeader).id, leader.id)
    })))

  it.effect("that was down while all members were replaced learns the new membership from other removed nodes", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const leader = yield* nodes.awaitLeader
      const offline = nodes.running().find((node) => node.id !== leader.id) ?? leader
      yield* nodes.stop(offline.id)
      for (const id of ["n4", "n5", "n6"]) yield* nodes.start(id)
      yield* change(nodes, replace("n4", "n5", "n6"))
      yield* TestClock.adjust(5000)

      yield* nodes.start(offline.id)
      yield* untilMembers(nodes.get(offline.id), "n4 n5 n6")
    })))

  it.effect("can be added again and catches up", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const clients = yield* TestClients.start(nodes)
      const leader = yield* nodes.awaitLeader
      const other = nodes.running().find((node) => node.id !== leader.id) ?? leader

      yield* change(nodes, remove(other.id))
      yield* TestClock.adjust(2000)
      yield* change(nodes, addVoter(other.id))

      assert.strictEqual(yield* membersOf(leader), "n1 n2 n3")
      yield* clients.settle(["n1", "n2", "n3"])
    })))
})

describe("a learner", () => {
  it.effect("that is unreachable is not promoted, and blocks no request", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ ids: ["n1", "n2"] })
      const leader = yield* nodes.awaitLeader

      const adding = yield* result(Effect.flip(leader.raft.changeMembership(addVoter("n3"))))
      const written = yield* result(leader.raft.propose(bytes("a")))

      assert.strictEqual(Exit.isSuccess(adding) ? adding.value._tag : "", "Unknown")
      assert.deepStrictEqual(written, Exit.succeed(1))
      assert.strictEqual(yield* membersOf(leader), "n1 n2 n3?")
      yield* nodes.start("n3")
      yield* untilMembers(nodes.get("n3"), "n1 n2 n3")
      yield* until(Effect.sync(() => nodes.get("n3").applied.length === 1 ? Option.some(true) : Option.none()))
    })))

  it.effect("receives all entries and votes only once promoted; a demoted voter is a learner again", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ ids: ["n1", "n2"] })
      const clients = yield* TestClients.start(nodes)
      yield* nodes.start("n3")
      yield* change(nodes, addLearner("n3"))
      yield* untilMembers(nodes.get("n3"), "n1 n2 n3?")
      yield* TestClock.adjust(3000)
      assert.strictEqual(yield* membersOf(yield* nodes.awaitLeader), "n1 n2 n3?")

      yield* change(nodes, promote("n3"))
      yield* untilMembers(nodes.get("n3"), "n1 n2 n3")
      yield* change(nodes, demote("n3"))
      yield* untilMembers(nodes.get("n3"), "n1 n2 n3?")

      yield* clients.settle(["n1", "n2", "n3"])
    })))

  it.effect("does not count toward the quorum: with half of the voters down, nothing commits", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ ids: ["n1", "n2"] })
      yield* nodes.start("n3")
      yield* change(nodes, addLearner("n3"))
      const leader = yield* nodes.awaitLeader
      yield* nodes.stop(leader.id === "n1" ? "n2" : "n1")

      const lost = yield* result(Effect.flip(leader.raft.propose(bytes("a"))))
      yield* TestClock.adjust(5000)

      assert.strictEqual(Exit.isSuccess(lost) ? lost.value._tag : "", "Unknown")
      for (const node of nodes.running()) assert.strictEqual((yield* node.raft.status).role === "leader", false)
    })))
})

describe("a membership change is rejected", () => {
  it.effect("by a follower, with a leader hint", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const leader = yield* nodes.awaitLeader
      const follower = nodes.running().find((node) => node.id !== leader.id) ?? leader

      const error = yield* rejectionOf(follower, addVoter("n4"))

      assert.isTrue(error._tag === "NotLeader" && error.leader === leader.id)
    })))

  it.effect("if the membership has changed since the operator read it", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const leader = yield* nodes.awaitLeader
      const { membershipIndex: expected } = yield* leader.raft.status

      const first = yield* result(leader.raft.changeMembership(remove("n1"), { expected }))
      const second = yield* rejectionOf(yield* nodes.awaitLeader, remove("n2"), expected)

      assert.isTrue(Exit.isSuccess(first))
      assert.isTrue(second._tag === "MembershipError" && second.reason === "Stale")
      assert.strictEqual(yield* membersOf(yield* nodes.awaitLeader), "n2 n3")
    })))

  it.effect("while another change is in progress", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const leader = yield* nodes.awaitLeader
      const others = nodes.running().filter((node) => node.id !== leader.id).map(({ id }) => id)
      yield* result(leader.raft.propose(bytes("a")))
      yield* Effect.forEach(others, nodes.stop)
      const first = yield* Effect.forkChild(Effect.exit(leader.raft.changeMembership(addLearner("n4"))), {
        startImmediately: true
      })

      const second = yield* rejectionOf(leader, addLearner("n5"))
      yield* Effect.forEach(others, (id) => nodes.start(id))

      assert.isTrue(second._tag === "MembershipError" && second.reason === "Pending")
      assert.isTrue(Exit.isSuccess(yield* until(Effect.sync(() => Option.fromUndefinedOr(first.pollUnsafe())))))
      assert.strictEqual(yield* membersOf(leader), "n1 n2 n3 n4?")
    })))

  it.effect("if it is invalid, with the reason, and nothing changes", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ ids: ["n1"] })
      const leader = yield* nodes.awaitLeader
      const twice = [member("n1"), member("n1")]
      yield* result(leader.raft.propose(bytes("a")))
      const { membershipIndex } = yield* leader.raft.status
      const cases: ReadonlyArray<readonly [Membership.Change, string | RegExp]> = [
        [addLearner("n1"), "n1 is already a voter: `Demote` makes it a learner"],
        [addVoter(""), "a member has an empty id"],
        [addVoter("ü".repeat(128)), `the id "${"ü".repeat(40)}…" is longer than 255 bytes`],
        [{ _tag: "AddVoter", member: { id: "n2", address: "host-2:0" } }, /invalid port: use a number from 1 to 65535/],
        [
          { _tag: "AddLearner", member: { id: "n2", address: "0.0.0.0:7301" } },
          /0\.0\.0\.0:7301 is a wildcard listen address/
        ],
        [
          {
            _tag: "Replace",
            members: [member("n1"), ...["n2", "n3"].map((id) => ({ id, address: "h:1" }))],
            voters: ["n1"]
          },
          "n2 and n3 have the same address, h:1"
        ],
        [promote("n9"), "n9 is not a member"],
        [demote("n9"), "n9 is not a member"],
        [remove("n9"), "n9 is not a member"],
        [remove("n1"), "there would be no voters"],
        [demote("n1"), "there would be no voters"],
        [{ _tag: "Replace", members: twice, voters: ["n1"] }, "two members have the same id"],
        [{ _tag: "Replace", members: [member("n1")], voters: ["n1", "n1"] }, "a voter is listed twice"],
        [{ _tag: "Replace", members: [member("n1")], voters: ["n2"] }, "a voter is not a member"]
      ]
      for (const [request, detail] of cases) {
        const error = yield* rejectionOf(leader, request)
        assert.strictEqual(error._tag, "MembershipError")
        if (typeof detail === "string") assert.strictEqual(error.message, detail)
        else assert.match(error.message, detail)
      }
      assert.strictEqual((yield* leader.raft.status).membershipIndex, membershipIndex)
    })))
})

/** Each change, with the members during and after it. */
const interrupted: ReadonlyArray<readonly [string, Membership.Change, string, string]> = [
  ["new voters are catching up", replace("n1", "n4", "n5"), "n1 n2 n3 n4? n5?", "n1 n4 n5"],
  ["the configuration is joint", remove("n3"), "n1 n2 n3", "n1 n2"]
]

describe("an interrupted change", () => {
  for (const [phase, request, during, after] of interrupted) {
    it.effect(`is finished by the next leader while ${phase}, even if every node is restarted`, () =>
      seeded(Effect.gen(function*() {
        const nodes = yield* TestNodes.make()
        const leader = yield* nodes.awaitLeader
        yield* elapse(leader.raft.propose(bytes("a")), 100)
        for (const id of ["n4", "n5"]) yield* nodes.start(id)
        // The followers receive the change, but the leader receives no responses, so it cannot finish the change.
        for (const id of ["n1", "n2", "n3"]) if (id !== leader.id) yield* nodes.network.cut(id, leader.id)
        const { membershipIndex } = yield* leader.raft.status
        const waiting = yield* Effect.forkChild(Effect.exit(leader.raft.changeMembership(request)))
        yield* until(Effect.gen(function*() {
          const all = yield* Effect.forEach(["n1", "n2", "n3"], (id) => nodes.get(id).raft.status)
          return all.every((each) => each.membershipIndex > membershipIndex) ? Option.some(true) : Option.none()
        }))
        const views = yield* Effect.forEach(nodes.running(), membersOf)
        for (const { id } of nodes.running()) yield* nodes.stop(id)
        yield* Fiber.join(waiting)

        yield* nodes.network.heal
        for (const id of ["n1", "n2", "n3", "n4", "n5"]) yield* nodes.start(id)
        const staying = after.split(" ")
        yield* until(Effect.gen(function*() {
          const all = yield* Effect.forEach(staying, (id) => membersOf(nodes.get(id)))
          return all.every((members) => members === after) ? Option.some(true) : Option.none()
        }))

        assert.include(views, during)
        // A removed leader stays leader until the other members have learned of its removal.
        const next = yield* until(
          Effect.map(nodes.awaitLeader, (leader) => staying.includes(leader.id) ? Option.some(leader) : Option.none())
        )
        assert.deepStrictEqual(yield* result(next.raft.propose(bytes("b"))), Exit.succeed(2))
      })))
  }
})

describe("a node that restarts", () => {
  it.effect("reads its membership from disk, and ignores the initial members", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      yield* nodes.start("n4")
      yield* change(nodes, addVoter("n4"))
      yield* change(nodes, remove("n1"))
      yield* untilMembers(nodes.get("n4"), "n2 n3 n4")
      for (const id of ["n1", "n2", "n3", "n4"]) yield* nodes.stop(id)

      for (const id of ["n2", "n3", "n4"]) yield* nodes.start(id, [member("n9"), member(id)])

      for (const node of nodes.running()) assert.strictEqual(yield* membersOf(node), "n2 n3 n4")
      assert.include(["n2", "n3", "n4"], (yield* nodes.awaitLeader).id)
    })))

  it.effect("without a membership never starts an election", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ ids: [] })
      yield* nodes.start("n1")

      yield* TestClock.adjust(60_000)

      const { members, role, term } = yield* nodes.get("n1").raft.status
      assert.deepStrictEqual({ members, role, term }, { members: [], role: "follower", term: 0 })
      const error = yield* result(Effect.flip(nodes.get("n1").raft.propose(bytes("a"))))
      assert.isTrue(Exit.isSuccess(error) && error.value._tag === "NotLeader" && error.value.leader === undefined)
    })))
})

describe("the outcome of a command", () => {
  it.effect("can be looked up by its position once an entry is committed there", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const old = yield* nodes.awaitLeader
      yield* nodes.network.isolate(old.id)
      const error = yield* result(Effect.flip(old.raft.propose(bytes("lost"))))
      const position = Exit.isSuccess(error) && error.value._tag === "Unknown" ? error.value.position : undefined
      if (position === undefined) return assert.fail(`${error}`)
      const open = yield* old.raft.outcomeOf(position)
      const leader = yield* nodes.awaitLeader
      yield* result(leader.raft.propose(bytes("kept")))
      yield* nodes.network.heal
      yield* TestClock.adjust(2000)

      assert.strictEqual(open, "InProgress")
      assert.strictEqual(yield* old.raft.outcomeOf(position), "Rejected")
      const { commit, term } = yield* leader.raft.status
      assert.strictEqual(yield* old.raft.outcomeOf({ term, index: commit }), "Committed")
    })))
})

describe("the index of the last membership change", () => {
  const indexesOf = (nodes: TestNodes.TestNodes) =>
    Effect.forEach(nodes.running(), (node) => Effect.map(node.raft.status, ({ membershipIndex }) => membershipIndex))

  it.effect("is the same on all nodes after compaction, a join or a restart", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ config: { entriesKept: 1 } })
      const leader = yield* nodes.awaitLeader
      const write = Effect.forEach([1, 2, 3], (n) => result(leader.raft.propose(bytes(`${n}`))))
      const compact = (node: TestNodes.Node) => result(node.raft.snapshot)
      yield* write
      yield* compact(leader)
      yield* TestClock.adjust(1000)
      assert.deepStrictEqual(yield* indexesOf(nodes), [0, 0, 0])

      yield* nodes.start("n4")
      const index = yield* change(nodes, addLearner("n4"))
      for (const node of nodes.running()) {
        yield* write
        yield* compact(node)
      }
      yield* TestClock.adjust(1000)
      assert.deepStrictEqual(yield* indexesOf(nodes), [index, index, index, index])

      for (const id of ["n2", "n3"]) {
        yield* nodes.stop(id)
        yield* nodes.start(id)
      }
      yield* write
      yield* TestClock.adjust(1000)
      assert.deepStrictEqual(yield* indexesOf(nodes), [index, index, index, index])
      const next = yield* nodes.awaitLeader
      const removed = yield* result(next.raft.changeMembership(remove("n4"), { expected: index }))
      assert.isTrue(Exit.isSuccess(removed), String(removed))
      assert.strictEqual((yield* rejectionOf(next, addLearner("n4"), index))._tag, "MembershipError")
    })))
})
