/** Tests how commands combine the responses of several nodes. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import type { Membership } from "effect-raft/engine"
import type { RaftStatus } from "effect-raft/Raft"
import { Fatal, Unreachable } from "effect-raft/RaftError"
import { TestClock } from "effect/testing"
import * as RemoteBackup from "../../../src/internal/backup/remoteBackup.ts"
import * as PollNodes from "../../../src/internal/connection/pollNodes.ts"
import * as AlarmTable from "../../../src/internal/diagnostics/alarmTable.ts"
import * as BlockedMembers from "../../../src/internal/diagnostics/blockedMembers.ts"
import * as CatchUp from "../../../src/internal/diagnostics/catchUp.ts"
import * as Explain from "../../../src/internal/diagnostics/explain.ts"
import * as History from "../../../src/internal/diagnostics/history.ts"
import * as StatusReport from "../../../src/internal/diagnostics/statusReport.ts"
import * as FakeNode from "../../FakeNode.ts"

const absent = (node: string) => new Unreachable({ node, reason: "Absent", detail: "nobody listens" })

/** A cluster whose nodes have these statuses. All other nodes are unreachable. */
const clusterOf = (nodes: Readonly<Record<string, Partial<RaftStatus>>>) =>
  FakeNode.clusterOf((id) => {
    const status = nodes[id]
    return FakeNode.make(id, {
      status: status === undefined ? Effect.fail(absent(id)) : Effect.succeed(FakeNode.statusOf(id, status)),
      readSnapshot: Effect.fail(absent(id)),
      snapshot: Effect.succeed(7)
    })
  })

const membersOf = (...roles: ReadonlyArray<"voter" | "learner">): RaftStatus["members"] =>
  roles.map((role, index) => ({ id: `n${index + 1}`, address: `n${index + 1}`, role }))

describe("polling the nodes", () => {
  it.effect("picks the leader with the highest term, and shows a deposed leader as a follower", () =>
    Effect.gen(function*() {
      const poll = yield* PollNodes.make(clusterOf({
        n1: { term: 1, role: "leader", members: membersOf("voter") },
        n2: { term: 3, role: "leader", members: membersOf("voter", "voter", "learner") },
        n3: { term: 2, role: "follower" }
      }))
      const { leader, members, term } = StatusReport.make(poll, undefined, {})
      assert.deepStrictEqual([leader, term], ["n2", 3])
      assert.deepStrictEqual(members.map(({ role }) => role), ["follower", "leader", "learner"])
    }))

  it.effect("reports an outage if the quorum needs a voter that awaits an unreadable snapshot", () =>
    Effect.gen(function*() {
      const alarms = [{ kind: "disk", about: "snapshot of n1", message: "", since: 0 }]
      const two = { n1: { first: 6, snapshot: 7, last: 8, alarms }, n2: { last: 2 } }
      for (const healthy of [{ alarms: [] }, { snapshot: 6 }]) {
        const poll = yield* PollNodes.make(clusterOf({ ...two, n1: { ...two.n1, ...healthy } }))
        assert.isUndefined(BlockedMembers.outageOf(poll, new Map()))
      }
      assert.include(BlockedMembers.outageOf(yield* PollNodes.make(clusterOf(two)), new Map()), "snapshot to n2")
      assert.isUndefined(BlockedMembers.outageOf(yield* PollNodes.make(clusterOf({ ...two, n3: {} })), new Map()))
    }))

  it.effect("reports blocked voters during a leader change too", () =>
    Effect.gen(function*() {
      const poll = yield* PollNodes.make(clusterOf({ n1: { role: "follower" }, n2: {}, n3: {} }))
      assert.isUndefined(poll.leader)
      assert.match(BlockedMembers.outageOf(poll, new Map([["n1", ""], ["n2", ""]])) ?? "", /n1, n2 are blocked/)
    }))

  it.effect("without a leader, uses the latest membership and the leader reported in the highest term", () =>
    Effect.gen(function*() {
      const poll = yield* PollNodes.make(clusterOf({
        n1: { term: 2, role: "follower", leader: "n9", membershipIndex: 3 },
        n2: { term: 3, role: "candidate", leader: "n3", membershipIndex: 4, members: membersOf("voter", "voter") }
      }))
      const { absentLeader, leader, members, unreachable } = StatusReport.make(poll, undefined, {})
      assert.deepStrictEqual([leader, absentLeader], [null, "n3"])
      assert.deepStrictEqual(members.map(({ id, role }) => [id, role]), [["n1", "follower"], ["n2", "candidate"]])
      assert.deepStrictEqual(unreachable, { n3: "nobody listens" })
    }))
})

it("a status report notes each member's unusual conditions", () => {
  const membership: Membership.Membership = {
    ...FakeNode.membership,
    promoting: ["n3"],
    replacement: { members: ["n1", "n3"], voters: ["n1", "n3"] }
  }
  const view = {
    isVoter: true,
    match: 2,
    behind: 5,
    mode: "probe",
    heardAgo: 0,
    isAdvancing: false,
    refused: undefined
  } as const
  const explanation = {
    state: "",
    log: { snapshot: 0, first: 1, commit: 7, last: 7 },
    reasons: [],
    members: [{ ...view, id: "n3", snapshot: { stored: 1000, size: 2000 } }]
  }
  const statuses = ["n1", "n2", "n3"].map((id) => FakeNode.statusOf(id))
  const poll: PollNodes.PollNodes = {
    cluster: "kv",
    leader: statuses[0],
    members: membership.members.map((member) => ({ ...member, isWitness: member.id === "n2" })),
    responses: new Map(statuses.slice(0, 2).map((status) => [status.id, status])),
    // n1 failed at one address but responded at another.
    unreachable: new Map(["n3", "n1"].map((id) => [id, absent(id)]))
  }
  const { members, unreachable } = StatusReport.make(
    poll,
    { explanation, membership, versions: new Map([["n2", "1.4"]]) },
    {}
  )
  assert.deepStrictEqual(members.map(({ notes }) => notes), [
    [],
    ["will be removed once the new members have caught up"],
    ["nobody listens", "received 1.0 kB of a 2.0 kB snapshot", "will be promoted once it has caught up"]
  ])
  assert.deepStrictEqual(members.map(({ role }) => role), ["leader", "witness", null])
  assert.deepStrictEqual(Object.keys(unreachable), ["n1", "n3"])
  assert.deepStrictEqual(members.map(({ lag, version }) => [lag, version]), [[null, null], [null, "1.4"], [5, null]])
})

it.effect("progress reports a different node at an unresponsive member's address", () =>
  Effect.gen(function*() {
    const member = { id: "n3", isVoter: false, match: 0, behind: 7, mode: "probe", heardAgo: 9000 } as const
    const explanation = {
      state: "",
      log: { snapshot: 0, first: 1, commit: 7, last: 7 },
      reasons: [],
      members: [{ ...member, isAdvancing: false, refused: undefined, snapshot: undefined }]
    }
    const cluster = FakeNode.clusterOf((id) => FakeNode.make(id, { explain: () => Effect.succeed(explanation) }))
    const detail = "n3 was dialled, and n4 answered"
    const probe = () => Effect.succeed(new Unreachable({ node: "n3", reason: "Name", detail }))
    assert.include(yield* CatchUp.progressOf({ ...cluster, probe }, "n3"), `${detail}: use the ID of the node`)
    assert.match((yield* CatchUp.progressOf(cluster, "n3")) ?? "", /Check that it is running at this address\.$/)
  }))

it("an explanation shows each member's lag if the leader has its log position", () => {
  const view = { isVoter: true, heardAgo: 900, isAdvancing: false, refused: undefined, snapshot: undefined } as const
  const members = [
    { ...view, id: "n1", match: 0, behind: 7, mode: "probe" } as const,
    { ...view, id: "n2", match: 3, behind: 4, mode: "probe" } as const,
    { ...view, id: "n3", match: 7, behind: 0, mode: "replicate" } as const
  ]
  const log = { snapshot: 0, first: 1, commit: 7, last: 7 }
  assert.deepStrictEqual(Explain.print("n4", { state: "", log, reasons: [], members }).split("\n"), [
    "n4 reports:",
    "  n1 has not yet reported its log position to this leader",
    "  n2 is missing 4 of 7 entries. Last response: 900 ms ago"
  ])
})

it("progress reports how far a new member has caught up, or that it is unresponsive", () => {
  const view = {
    id: "n4",
    isVoter: false,
    match: 3,
    behind: 4,
    isAdvancing: false,
    refused: undefined,
    snapshot: undefined
  } as const
  const print = (fields: Partial<Parameters<typeof CatchUp.print>[0]["members"][number]>) =>
    CatchUp.print({
      id: "n4",
      log: { snapshot: 0, first: 1, commit: 7, last: 7 },
      members: [
        { ...view, id: "n5", mode: "probe", heardAgo: 9000 },
        { ...view, mode: "probe", heardAgo: 0, ...fields }
      ]
    })
  assert.strictEqual(print({}), "n4 has 3 of 7 entries")
  assert.strictEqual(print({ mode: "replicate", heardAgo: 9000 }), "n4 has 3 of 7 entries")
  assert.match(print({ heardAgo: 2001 }) ?? "", /is not responding to the leader/)
  assert.strictEqual(print({ snapshot: { stored: 10, size: 2000 } }), "n4 has received 10 bytes of a 2.0 kB snapshot")
  assert.include(print({ snapshot: { stored: 0, size: 2000 }, isSnapshotWithheld: true }), "the leader withholds")
  assert.isUndefined(print({ id: "n6" }))
})

it("identical alarms and leader changes are merged, with the earliest time, in order", () => {
  const alarm = { kind: "command", about: "n1", message: "it throws", since: 9 }
  const merged = AlarmTable.merge([
    { id: "n2", alarms: [alarm, { ...alarm, message: "newer", since: 12 }] },
    { id: "n1", alarms: [{ ...alarm, since: 5 }, { ...alarm, kind: "state", since: 7 }] },
    { id: "n3", alarms: [{ ...alarm, since: 8 }] },
    { id: "n4", alarms: [] }
  ])
  assert.deepStrictEqual(merged.map(({ kind, message, nodes, since }) => [kind, message, nodes.join(), since]), [
    ["command", "it throws", "n1,n2,n3", 5],
    ["state", "it throws", "n1", 7],
    ["command", "newer", "n2", 12]
  ])
  const [first, second] = [{ leader: "n1", term: 1, since: 4 }, { leader: "n2", term: 2, since: 30 }]
  const reason = "n1 has handed over"
  assert.deepStrictEqual(
    History.merge([[second], [{ ...first, reason }, { ...second, since: 20, reason }], [{ ...first, since: 9 }]]),
    [{ ...first, reason }, { ...second, since: 20, reason }]
  )
})

it.effect("a backup tries the most up-to-date follower first, then the other nodes", () =>
  Effect.gen(function*() {
    const nodesTried = Effect.fnUntraced(function*(nodes: Readonly<Record<string, Partial<RaftStatus>>>) {
      const tried: Array<string> = []
      const { operator, ...cluster } = clusterOf(nodes)
      const node = (id: string) => {
        const found = operator.node(id)
        return { ...found, snapshot: Effect.andThen(Effect.sync(() => void tried.push(id)), found.snapshot) }
      }
      const failing = RemoteBackup.read({ ...cluster, operator: { ...operator, node } }, undefined)
      yield* Effect.flip(Effect.scoped(failing))
      return tried
    })
    const stopped = new Fatal({ reason: "Storage", cause: "no disk" })
    const members = FakeNode.membership.members.map((member) => ({
      ...member,
      isWitness: member.id === "n3",
      role: "voter" as const
    }))
    assert.deepStrictEqual(yield* nodesTried({ n1: {}, n2: { applied: 7 }, n3: { applied: 8 } }), ["n3", "n2", "n1"])
    assert.deepStrictEqual(yield* nodesTried({ n1: { members }, n2: { stopped }, n3: {} }), ["n1"])
  }))

it.effect("a backup fails if it could miss an acknowledged command", () =>
  Effect.gen(function*() {
    const failureOf = Effect.fnUntraced(function*(nodeId: string | undefined, nodes: Parameters<typeof clusterOf>[0]) {
      const reading = Effect.flip(Effect.scoped(RemoteBackup.read(clusterOf(nodes), nodeId)))
      const fiber = yield* Effect.forkChild(reading, { startImmediately: true })
      yield* TestClock.adjust("11 seconds")
      const error = yield* Fiber.join(fiber)
      return error._tag === "Failure" ? [error.code, error.sentence] : []
    })
    const [code, message] = yield* failureOf(undefined, { n1: {}, n2: { term: 2 }, n3: { term: 2 } })
    assert.strictEqual(code, 2)
    assert.include(message, "no quorum is reachable")
    const [, forwarded] = yield* failureOf(undefined, { n1: {} })
    assert.match(String(forwarded), /this machine cannot reach n2 at n2, n3 at n3\..*port forward.*--nodes/)
    assert.deepStrictEqual(yield* failureOf("n2", { n1: {}, n2: { applied: 5 } }), [
      1,
      "Nothing was backed up: n2 has not yet applied acknowledged entry 7"
    ])
  }))

it("explain omits a member that lacks only entries in flight", () => {
  const log = { snapshot: 0, first: 1, commit: 5000, last: 5008 }
  const view = (id: string, behind: number) =>
    ({
      id,
      isVoter: true,
      match: log.last - behind,
      behind,
      mode: "replicate",
      heardAgo: 20,
      isAdvancing: id !== "n4",
      refused: undefined,
      snapshot: undefined
    }) as const
  const members = [view("n2", 8), view("n3", 4000), view("n4", 8)]
  assert.deepStrictEqual(Explain.print("n1", { state: "", log, reasons: [], members }).split("\n"), [
    "n1 reports:",
    "  n3 is missing 4000 of 5008 entries. Last response: 20 ms ago",
    "  n4 is missing 8 of 5008 entries. Last response: 20 ms ago"
  ])
})
