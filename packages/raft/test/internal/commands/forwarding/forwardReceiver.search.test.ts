/** Tests how a leader appends forwarded commands, and which entries it writes on its own. */
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Exit } from "effect"
import { Membership, State } from "effect-raft/engine"
import { Unknown } from "effect-raft/RaftError"
import { CommandFailed } from "effect-raft/StateMachine"
import { TestClock } from "effect/testing"
import { Admission } from "../../../../src/internal/commands/admission.ts"
import { CommandRouter, type Options } from "../../../../src/internal/commands/commandRouter.ts"
import { decode as decodeMetadata, join, rowOf, split } from "../../../../src/internal/commands/entryFormat.ts"
import {
  type Commands,
  decode,
  encode,
  type ForwardingMessage
} from "../../../../src/internal/commands/forwarding/forwardingMessages.ts"
import { Proposals } from "../../../../src/internal/commands/proposals.ts"
import { read } from "../../../../src/internal/commands/sessions/deduplicate.ts"
import { maxSessions, SessionTable } from "../../../../src/internal/commands/sessions/sessionTable.ts"
import { PackedCommands } from "../../../../src/internal/machine/packedCommands.ts"
import { defaults } from "../../../../src/RaftConfig.ts"
import type { Notes } from "../../../../src/Transport.ts"
import { collectGarbage } from "../../../fixtures/collectGarbage.ts"
import { leading, membership, node } from "../../../fixtures/Nodes.ts"
import { permissiveAdmission } from "../../../fixtures/PermissiveAdmission.ts"

/** Entries without commands. */
const nothing = { commands: PackedCommands.of([]), sent: [], replies: [] }

const key = (session: number) => Uint8Array.of(0, 0, 0, 0, 0, 0, 0, session)

const commands = (session: number, number: number, size = 50): Commands => ({
  _tag: "Commands",
  session,
  round: 0,
  first: number,
  last: number,
  ...rowOf({ numbered: { session, number }, command: new Uint8Array(size) })
})

const others: ReadonlyArray<never> = []

/** The leader of a cluster whose log format supports sessions. Two other nodes have one session each. */
const make = Effect.fnUntraced(function*(
  common: ReadonlyArray<string> = [],
  format = 1,
  more: Partial<Pick<Options, "checksCommands" | "admission" | "isForwardingEnabled">> = {}
) {
  const elected = leading({ membership: { ...membership(["n1", "n2", "n3"]), format } })
  const state = { ...elected, applied: elected.log.last }
  const table = new SessionTable()
  for (const session of [1, 2]) table.admit(session, { key: key(session) })
  const sent: Array<ForwardingMessage | undefined> = []
  let receive: Parameters<Notes["listen"]>[0] = () => {}
  const wakeups = { count: 0 }
  const proposals = new Proposals(defaults, () => {}, permissiveAdmission())
  const forwarding = new CommandRouter({
    id: "n1",
    clock: yield* Clock.Clock,
    sessionTable: table,
    notes: { send: (_, message) => sent.push(decode(message)) > 0, listen: (listener) => void (receive = listener) },
    isForwardingEnabled: true,
    generateKey: () => key(9),
    proposals,
    common: () => common,
    wake: () => void wakeups.count++,
    admission: permissiveAdmission(),
    checksCommands: () => true,
    limits: {
      electionTimeout: 500,
      heartbeatInterval: 50,
      maxMessageBytes: 100,
      maxEntriesPerMessage: 100,
      maxRequestBytes: 200
    },
    ...more
  })
  /** Runs one loop iteration, in which the engine accepts the leader's proposal. Returns the number of entries. */
  const iterate = (now: number, applied = state.applied): number => {
    wakeups.count = 0
    const [input] = forwarding.collect(now, { ...state, applied })
    if (input?._tag === "Propose") {
      forwarding.decided({ _tag: "Accepted", batch: input.batch, from: 1, to: 1, term: state.term }, now, state)
    }
    forwarding.endIteration(now, state)
    return input?._tag === "Propose" ? input.count : 0
  }
  const deliver = (from: string, message: ForwardingMessage, isClient = false) =>
    receive(encode(message), from, isClient)
  return { forwarding, deliver, table, proposals, state, sent, iterate, wakeups }
})

describe("a leader", () => {
  it.effect("appends a client's command in the iteration in which it arrives, without marking it as awaited", () =>
    Effect.gen(function*() {
      const { forwarding, deliver, state, wakeups } = yield* make()
      const request = { key: key(1), session: 1, first: 1, commands: [new Uint8Array(50)] }
      forwarding.clients.submit(request, () => {})
      assert.isTrue(forwarding.clients.hasWork)

      const own = forwarding.collect(1, state)[0]
      assert.deepInclude(own, { _tag: "Propose", count: 1, isAwaited: undefined })
      forwarding.decided({ _tag: "Accepted", batch: 1, from: 1, to: 1, term: 1 }, 0, state)
      forwarding.endIteration(1, state)
      assert.strictEqual(wakeups.count, 0, "no work is left for another iteration")

      deliver("n2", commands(2, 1))
      assert.deepInclude(forwarding.collect(2, state)[0], { count: 1, isAwaited: true })
    }))

  it.effect("appends forwarded commands over several iterations, and always has capacity for more", () =>
    Effect.gen(function*() {
      const { deliver, sent, iterate, wakeups } = yield* make()
      for (let number = 1; number <= 50; number++) {
        deliver("n2", commands(1, number))
        assert.strictEqual(wakeups.count, 1)
        deliver("n3", commands(2, number))
        assert.deepStrictEqual([iterate(0), wakeups.count], [1, 1], "the rest does not fit into this iteration")
        assert.deepStrictEqual([iterate(0), wakeups.count], [1, 0])
        assert.deepStrictEqual(sent.splice(0).map((message) => message?._tag), ["Taken", "Taken"])
      }
    }))

  it.effect("keeps commands that arrive before it has applied their session's entry, and serves other sessions", () =>
    Effect.gen(function*() {
      const { deliver, forwarding, iterate, sent, state, table, wakeups } = yield* make()
      const session = state.log.last + 5
      const behind = { ...state, log: { ...state.log, last: session } }
      deliver("n2", commands(session, 1, 10))
      deliver("n2", commands(session, 2, 10))
      deliver("n3", commands(2, 1, 10))
      wakeups.count = 0
      assert.deepInclude(forwarding.collect(0, behind)[0], { count: 1 })
      forwarding.endIteration(0, behind)
      assert.strictEqual(wakeups.count, 0)

      table.admit(session, { key: key(session) })
      forwarding.applied(nothing, { index: session, term: state.term })
      assert.deepStrictEqual([wakeups.count, iterate(0)], [1, 2])
      assert.deepInclude(sent.at(-1), { _tag: "Taken", session, next: 3 })
    }))

  it.effect("neither appends nor acknowledges the commands of an evicted session", () =>
    Effect.gen(function*() {
      const { deliver, iterate, sent, table } = yield* make()
      table.restore(undefined)
      deliver("n2", commands(1, 1))
      assert.deepStrictEqual([iterate(0), sent], [0, []])
    }))

  it.effect("tracks only sessions that are in the session table, however long it leads", () =>
    Effect.gen(function*() {
      const { deliver, table, sent, iterate } = yield* make()
      let newest = 2
      const churn = (count: number): void => {
        for (const end = newest + count; newest < end;) {
          const own = new Uint8Array(8).fill(1)
          new DataView(own.buffer).setUint32(4, ++newest)
          table.admit(newest, { key: own })
          deliver("n2", commands(newest, 1, 0))
          iterate(0)
        }
        sent.length = 0
      }
      churn(2 * maxSessions)
      collectGarbage()
      const before = process.memoryUsage().heapUsed
      churn(40_000)
      collectGarbage()
      assert.isBelow(process.memoryUsage().heapUsed - before, 1024 * 1024)
    }))

  it.effect("buffers a bounded amount of forwarded commands, and drops invalid ones", () =>
    Effect.gen(function*() {
      const { deliver, iterate } = yield* make()
      deliver("n2", commands(7, 1))
      deliver("browser", commands(1, 1), true)
      assert.strictEqual(iterate(0), 0)
      for (let number = 1; number <= 50; number++) deliver("n2", commands(1, number))
      assert.deepStrictEqual([0, 0, 0, 0].map((now) => iterate(now)), [1, 1, 1, 0])
      deliver("n2", commands(1, 4, 500))
      assert.strictEqual(iterate(0), 1, "a single command may be larger than both bounds")
    }))

  it.effect("buffers commands that arrive before it has applied the entries of earlier leaders", () =>
    Effect.gen(function*() {
      const { deliver, iterate, wakeups } = yield* make()
      deliver("n2", commands(1, 1, 10))
      deliver("n3", commands(2, 1, 10))
      assert.strictEqual(iterate(0, 0), 0)
      assert.strictEqual(wakeups.count, 1, "it applied the first entry of its term in this iteration")
      assert.strictEqual(iterate(1), 2)
    }))

  it.effect("immediately reports to a node which of its commands are missing, and which are in the log", () =>
    Effect.gen(function*() {
      const { deliver, sent, iterate } = yield* make()
      for (const number of [2, 1, 1]) {
        deliver("n2", commands(1, number))
        iterate(0)
      }
      assert.deepStrictEqual(
        sent.map((message) =>
          message?._tag === "Open" || message?._tag === "Commands" ? message : [message?._tag, message?.next]
        ),
        [["Wanted", 1], ["Taken", 2], ["Taken", 2]]
      )
    }))

  it.effect("requests the commands that its engine rejected again", () =>
    Effect.gen(function*() {
      const { forwarding, deliver, state, sent, iterate } = yield* make()
      deliver("n2", commands(1, 1))
      assert.deepInclude(forwarding.collect(0, state)[0], { batch: 1 })
      forwarding.decided({ _tag: "Refused", batch: 1, reason: "Busy" }, 0, state)
      assert.deepStrictEqual(sent, [{ _tag: "Wanted", session: 1, round: 0, next: 1, pause: 50 }])
      deliver("n2", commands(1, 1))
      assert.strictEqual(iterate(1), 1)
    }))

  it.effect("does not acknowledge a duplicate before the engine has accepted the original", () =>
    Effect.gen(function*() {
      const { forwarding, deliver, state, sent, iterate } = yield* make()
      const small = (round: number) => ({ ...commands(1, 1, 10), round })
      for (const round of [0, 1]) deliver("n2", small(round))
      forwarding.collect(0, state)
      assert.deepStrictEqual(sent, [])
      forwarding.decided({ _tag: "Refused", batch: 1, reason: "Busy" }, 0, state)
      assert.deepStrictEqual(
        sent.splice(0),
        [0, 1].map((round) => ({ _tag: "Wanted", session: 1, round, next: 1, pause: 50 }))
      )
      for (const round of [1, 2]) deliver("n2", small(round))
      assert.strictEqual(iterate(1), 1)
      assert.deepStrictEqual(sent, [1, 2].map((round) => ({ _tag: "Taken", session: 1, round, next: 2 })))
    }))

  const rejections = [
    { why: "it is too large for this leader", checks: true, isUniform: true, maxCommandBytes: 2 },
    { why: "its sender is unaware that a member does not support it", checks: true, isUniform: false },
    { why: "its sender does not check commands", checks: false, isUniform: true }
  ]
  for (const { checks, isUniform, maxCommandBytes = 1000, why } of rejections) {
    it.effect(`cancels the sequence number of a command that is not admitted: ${why}`, () =>
      Effect.gen(function*() {
        const obstacle = (command: Uint8Array | string) =>
          command[0] === 7 ? { reason: "it is unsupported" } : undefined
        const checkFor = () => ({ isUniform, obstacle })
        const admission = new Admission({ maxCommandBytes, checkFor, others: () => others, onBusy: () => {} })
        const { forwarding, deliver, state } = yield* make([], 1, { admission, checksCommands: () => checks })
        const rows = [Uint8Array.of(7, 7, 7), Uint8Array.of(8)].map((command, offset) =>
          rowOf({ numbered: { session: 1, number: offset + 1 }, command })
        )
        deliver("n2", { _tag: "Commands", session: 1, round: 0, first: 1, last: 2, ...join(rows) })
        const input = forwarding.collect(0, state)[0]
        const entries = input?._tag === "Propose" ? forwarding.entries(input.batch, 1, 1) : undefined
        assert.deepStrictEqual(split(entries ?? assert.fail()).map((entry) => decodeMetadata(entry.subarray(1))), [
          { numbered: { session: 1, number: 1 }, isCancelled: true },
          { numbered: { session: 1, number: 2 }, command: Uint8Array.of(8) }
        ])
      }))
  }

  it.effect("writes nothing while idle", () =>
    Effect.gen(function*() {
      const { forwarding, state } = yield* make()
      for (const now of [1000, 61_001, 1_000_000]) {
        yield* TestClock.setTime(now)
        assert.isUndefined(forwarding.collect(now, state)[0])
      }
    }))

  it.effect("handles each response once", () =>
    Effect.gen(function*() {
      const { forwarding, deliver, iterate } = yield* make()
      let responses = 0
      forwarding.clients.onResponse = () => void responses++
      deliver("n2", { _tag: "Taken", session: 1, round: 0, next: 1 })
      for (const now of [0, 1, 2]) iterate(now)
      assert.strictEqual(responses, 1)
    }))

  it.effect("writes a timestamp when a change is due, at most every ten milliseconds", () =>
    Effect.gen(function*() {
      const { forwarding, table, state, iterate, wakeups } = yield* make()
      yield* TestClock.adjust(1000)
      table.admit(3, { time: 1000 })
      forwarding.timeAdvanced(1000, 1000)
      forwarding.setDue(500_000)
      forwarding.setDue(1005)
      assert.strictEqual(wakeups.count, 2)
      assert.strictEqual(forwarding.deadline(1000, state), 1005)
      yield* TestClock.adjust(5)
      assert.deepStrictEqual([1005, 1006, 1014, 1015].map((now) => iterate(now)), [1, 0, 0, 1])
    }))

  it.effect("writes a timestamp every minute while a change is scheduled", () =>
    Effect.gen(function*() {
      const { forwarding, table, state } = yield* make()
      yield* TestClock.adjust(1000)
      table.admit(3, { time: 1000 })
      forwarding.timeAdvanced(1000, 1000)
      forwarding.setDue(500_000)
      assert.strictEqual(forwarding.deadline(1000, state), 61_000)
    }))

  it.effect("discards commands that arrived while another node was the leader", () =>
    Effect.gen(function*() {
      const { forwarding, deliver, iterate } = yield* make()
      deliver("n2", commands(1, 1))
      forwarding.collect(0, { ...node({ term: 1 }), leader: "n3" })
      assert.strictEqual(iterate(0), 0)
    }))

  it.effect("appends new commands after the older ones, even if forwarding is disabled", () =>
    Effect.gen(function*() {
      for (const isOn of [true, false]) {
        const { forwarding, state } = yield* make([], 1, { isForwardingEnabled: isOn })
        const since = State.isLeader(state) ? state.role.since : assert.fail()
        const routes = [since - 1, since].map((applied) => forwarding.destination(0, { ...state, applied }).route)
        assert.deepStrictEqual(routes, ["wait", "engine"])
      }
    }))

  it.effect("first appends the commands that it had forwarded to the previous leader", () =>
    Effect.gen(function*() {
      const { forwarding, table, state, iterate, wakeups } = yield* make()
      const route = () => forwarding.destination(0, state).route
      assert.strictEqual(route(), "engine")
      forwarding.clients.push({ payload: new Uint8Array(1), isSent: false, receiver: () => {} })
      forwarding.endIteration(0, { ...state, leader: "n2", term: state.term - 1 })
      assert.strictEqual(route(), "leader")
      wakeups.count = 0
      forwarding.endIteration(0, state)
      assert.isAtLeast(wakeups.count, 1)
      table.admit(3, { key: key(9) })
      forwarding.applied(nothing, { term: state.term, index: 3 })
      for (let count = 0; count < 3; count++) iterate(0)
      assert.strictEqual(route(), "engine")
    }))

  it.effect("proposes the capabilities that all members support, repeatedly until the log has them", () =>
    Effect.gen(function*() {
      const { table, iterate } = yield* make(["lock"])
      assert.deepStrictEqual([0, 100, 499, 500, 900, 1000].map((now) => iterate(now)), [1, 0, 0, 1, 0, 1])
      table.admit(3, { agreed: ["lock"] })
      assert.strictEqual(iterate(5000), 0)
      table.admit(4, { agreed: ["lock", "key"] })
      assert.strictEqual(iterate(9000), 0, "a member was rolled back to an older version")
    }))

  it.effect("removes a capability that all members have retired", () =>
    Effect.gen(function*() {
      const { forwarding, table, state, iterate } = yield* make(["lock", "-key"])
      table.admit(3, { agreed: ["lock", "key"] })
      const input = forwarding.collect(0, state)[0]
      const entries = input?._tag === "Propose" ? forwarding.entries(input.batch, 4, 1) : undefined
      assert.deepStrictEqual(decodeMetadata(entries?.bytes.subarray(1) ?? assert.fail()), { agreed: ["lock"] })
      table.admit(4, { agreed: ["lock"] })
      assert.strictEqual(iterate(5000), 0)
    }))
})

describe("a node", () => {
  it.effect("forwards commands to the leader, unless it is a witness, which has no replies", () =>
    Effect.gen(function*() {
      const { forwarding } = yield* make()
      const initial = [{ id: "n1", address: "n1" }, { id: "n2", address: "n2" }]
      const at = (isWitness: boolean) => {
        const members = initial.map((each) => isWitness && each.id === "n1" ? { ...each, isWitness } : each)
        const state = { ...node({ membership: { ...Membership.make(members), format: 1 } }), leader: "n2" }
        const { route } = forwarding.destination(0, state)
        return route
      }
      assert.deepStrictEqual([false, true, false].map(at), ["leader", "engine", "leader"])
    }))

  it.effect("lets its engine reject commands immediately if it is not a member or forwarding is disabled", () =>
    Effect.gen(function*() {
      const outside = node({ membership: { ...membership(["n2", "n3"]), format: 1 } })
      assert.strictEqual((yield* make()).forwarding.destination(0, outside).route, "engine")
      const { forwarding, state } = yield* make([], 1, { isForwardingEnabled: false })
      const following = { ...node({ membership: { ...membership(["n1", "n2"]), format: 1 } }), leader: "n2" }
      assert.deepInclude(forwarding.destination(0, following), { route: "engine" })
      assert.strictEqual(forwarding.destination(0, state).route, "engine")
    }))

  it.effect("resumes the cluster clock from a snapshot, and writes no timestamp twice", () =>
    Effect.gen(function*() {
      const { forwarding, table, state } = yield* make()
      yield* TestClock.adjust(1000)
      table.admit(3, { time: 5000 })
      forwarding.restored(3, 1000)
      assert.isUndefined(forwarding.stamp(1000, { ...state, heardLeaderAt: 1000 }))
      yield* TestClock.adjust(10)
      assert.strictEqual(forwarding.stamp(1010, { ...state, heardLeaderAt: 1010 }), 5010)
    }))

  it.effect("writes and sends nothing that members of an older version could not read", () =>
    Effect.gen(function*() {
      const { forwarding, state, sent, iterate } = yield* make(["lock"], 0)
      yield* TestClock.adjust(1000)
      forwarding.setDue(0)
      assert.isUndefined(forwarding.stamp(1000, state))
      assert.strictEqual(iterate(1000), 0)
      forwarding.clients.push({ payload: new Uint8Array(1), isSent: false, receiver: () => {} })
      forwarding.endIteration(1000, { ...state, leader: "n2" })
      assert.deepStrictEqual(sent, [])
    }))

  it.effect("sets a deadline to retransmit what the leader may not have received", () =>
    Effect.gen(function*() {
      for (const isOfClient of [true, false]) {
        const { forwarding, state } = yield* make()
        const following = { ...state, leader: "n2" }
        assert.strictEqual(forwarding.deadline(0, following), Number.POSITIVE_INFINITY)
        if (isOfClient) {
          const request = { key: key(1), session: 1, first: 1, commands: [new Uint8Array(1)] }
          forwarding.clients.submit(request, () => {})
        } else forwarding.clients.push({ payload: new Uint8Array(1), isSent: false, receiver: () => {} })
        forwarding.endIteration(0, following)
        assert.strictEqual(forwarding.deadline(0, following), 100)
      }
    }))

  it.effect("of a new cluster waits briefly for forwarding to become available", () =>
    Effect.gen(function*() {
      const { forwarding } = yield* make()
      const state = { ...node({ term: 1 }), leader: "n2" }
      assert.deepStrictEqual([0, 499, 500].map((now) => forwarding.destination(now, state).route), [
        "wait",
        "wait",
        "engine"
      ])
      assert.strictEqual(forwarding.deadline(0, state), 500)

      const { forwarding: other } = yield* make()
      other.endIteration(0, state)
      assert.strictEqual(other.destination(500, state).route, "engine", "it has known the leader for long enough")
    }))

  it.effect("sends its first commands as soon as it has a session, and passes a command's defect to its caller", () =>
    Effect.gen(function*() {
      const { forwarding, table, state, wakeups } = yield* make()
      const sent: Array<unknown> = []
      const following = { ...state, leader: "n2" }
      forwarding.clients.push({ payload: new Uint8Array(1), isSent: false, receiver: (exit) => sent.push(exit) })
      forwarding.endIteration(0, following)
      wakeups.count = 0
      table.admit(3, { key: key(9) })
      forwarding.applied(nothing, { term: 0, index: 0 })
      assert.strictEqual(wakeups.count, 1)
      forwarding.endIteration(0, following)
      const command = { position: { term: 1, index: 4 }, payload: new Uint8Array(1), now: 0 }
      const applied = {
        commands: PackedCommands.of([command]),
        sent: [{ session: 3, number: 1, index: 4, offset: 0, count: 1 }],
        replies: [new CommandFailed({ command: "Add", defect: "why" })]
      }
      forwarding.applied(applied, { term: 1, index: 1 })
      assert.deepStrictEqual(sent, [Exit.die("why")])
    }))
})

it.effect("a command fails with Unknown if this version cannot apply the log up to it", () =>
  Effect.gen(function*() {
    const { forwarding, table, state } = yield* make()
    const received: Array<unknown> = []
    for (const payload of [Uint8Array.of(1), Uint8Array.of(2)]) {
      forwarding.clients.push({ payload, isSent: false, receiver: (exit) => received.push(exit) })
    }
    table.admit(3, { key: key(9) })
    forwarding.endIteration(0, { ...state, leader: "n2" })
    const log = [1, 2].map((number) => ({ numbered: { session: 3, number }, command: Uint8Array.of(number) }))
    const entries = { first: 4, runs: [{ start: 4, term: 1 }], ...join(log.map(rowOf)) }
    const { commands, sent } = read(entries, table, false)
    forwarding.applied({ commands: commands.slice(0, 1), sent, replies: ["first"] }, { term: 1, index: 4 })
    assert.deepStrictEqual(received, [Exit.succeed("first"), Exit.fail(new Unknown({ position: undefined }))])
  }))

it.effect("pending commands fail immediately when a snapshot replaces their replies", () =>
  Effect.gen(function*() {
    const { forwarding, table } = yield* make()
    const sent: Array<boolean> = []
    const state = { ...leading({ membership: { ...membership(["n1", "n2"]), format: 1 } }), leader: "n2" }
    forwarding.clients.push({
      payload: new Uint8Array(1),
      isSent: false,
      receiver: (exit) => sent.push(Exit.isSuccess(exit))
    })
    forwarding.endIteration(0, state)
    table.admit(3, { key: key(9) })
    forwarding.applied(nothing, { term: 1, index: 3 })
    forwarding.endIteration(0, state)
    table.admit(4, { numbered: { session: 3, number: 1 }, command: new Uint8Array(1) })
    assert.deepStrictEqual(sent, [])
    forwarding.restored(0, 0)
    assert.deepStrictEqual(sent, [false])
  }))
