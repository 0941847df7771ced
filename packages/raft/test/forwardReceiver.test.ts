/** Tests how a leader adds what other nodes send, and what it writes to the log by itself. */
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Exit } from "effect"
import { Membership, State } from "effect-raft/engine"
import { Unknown } from "effect-raft/RaftError"
import { CommandFailed } from "effect-raft/StateMachine"
import { TestClock } from "effect/testing"
import { Admission } from "../src/internal/commands/admission.ts"
import { decode as marksOf, join, rowOf, split } from "../src/internal/commands/entryFormat.ts"
import { CommandRouter, type Options } from "../src/internal/commands/forwarding/commandRouter.ts"
import {
  type Commands,
  decode,
  encode,
  type ForwardingMessage
} from "../src/internal/commands/forwarding/forwardingMessages.ts"
import { Proposals } from "../src/internal/commands/proposals.ts"
import { read } from "../src/internal/commands/sessions/deduplicate.ts"
import { maxSessions, SessionTable } from "../src/internal/commands/sessions/sessionTable.ts"
import { PackedCommands } from "../src/internal/driver/packedCommands.ts"
import { defaults } from "../src/RaftConfig.ts"
import type { Notes } from "../src/Transport.ts"
import { collectGarbage } from "./collectGarbage.ts"
import { leading, membership, node } from "./Nodes.ts"
import { openDoor } from "./OpenDoor.ts"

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

/** A leader of a cluster whose log may hold sessions. Two other nodes have one each. */
const make = Effect.fnUntraced(function*(
  common: ReadonlyArray<string> = [],
  format = 1,
  more: Partial<Pick<Options, "checksCommands" | "door" | "isOn">> = {}
) {
  const elected = leading({ membership: { ...membership(["n1", "n2", "n3"]), format } })
  const state = { ...elected, applied: elected.log.last }
  const ledger = new SessionTable()
  for (const session of [1, 2]) ledger.admit(session, { key: key(session) })
  const told: Array<ForwardingMessage | undefined> = []
  let receive: Parameters<Notes["listen"]>[0] = () => {}
  const turns = { wanted: 0 }
  const proposals = new Proposals(defaults, () => {}, openDoor())
  const forwarding = new CommandRouter({
    id: "n1",
    clock: yield* Clock.Clock,
    sessionTable: ledger,
    notes: { send: (_, message) => told.push(decode(message)) > 0, listen: (listener) => void (receive = listener) },
    isForwardingEnabled: true,
    generateKey: () => key(9),
    proposals,
    common: () => common,
    wake: () => void turns.wanted++,
    admission: openDoor(),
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
  /** One turn of the loop, in which the engine accepts what the leader is to add. Returns the number of entries. */
  const turn = (now: number, applied = state.applied): number => {
    turns.wanted = 0
    const [input] = forwarding.collect(now, { ...state, applied })
    if (input?._tag === "Propose") {
      forwarding.decided({ _tag: "Accepted", batch: input.batch, from: 1, to: 1, term: state.term }, now, state)
    }
    forwarding.endIteration(now, state)
    return input?._tag === "Propose" ? input.count : 0
  }
  const hear = (from: string, message: ForwardingMessage, isClient = false) => receive(encode(message), from, isClient)
  return { forwarding, hear, ledger, proposals, state, told, turn, turns }
})

describe("a leader", () => {
  it.effect("adds a client's command in the turn in which it comes, and tells nobody else of it at once", () =>
    Effect.gen(function*() {
      const { forwarding, hear, state, turns } = yield* make()
      const request = { key: key(1), session: 1, first: 1, commands: [new Uint8Array(50)] }
      forwarding.clients.submit(request, () => {})
      assert.isTrue(forwarding.clients.hasWork)

      const own = forwarding.collect(1, state)[0]
      assert.deepInclude(own, { _tag: "Propose", count: 1, isAwaited: undefined })
      forwarding.decided({ _tag: "Accepted", batch: 1, from: 1, to: 1, term: 1 }, 0, state)
      forwarding.endIteration(1, state)
      assert.strictEqual(turns.wanted, 0, "there is nothing left for another turn")

      hear("n2", commands(2, 1))
      assert.deepInclude(forwarding.collect(2, state)[0], { count: 1, isAwaited: true })
    }))

  it.effect("adds what others send, turn by turn, and always has room for more", () =>
    Effect.gen(function*() {
      const { hear, told, turn, turns } = yield* make()
      for (let number = 1; number <= 50; number++) {
        hear("n2", commands(1, number))
        assert.strictEqual(turns.wanted, 1)
        hear("n3", commands(2, number))
        assert.deepStrictEqual([turn(0), turns.wanted], [1, 1], "the rest does not fit into this turn")
        assert.deepStrictEqual([turn(0), turns.wanted], [1, 0])
        assert.deepStrictEqual(told.splice(0).map((message) => message?._tag), ["Taken", "Taken"])
      }
    }))

  it.effect("remembers only sessions that the cluster knows, however long it leads", () =>
    Effect.gen(function*() {
      const { hear, ledger, told, turn } = yield* make()
      let newest = 2
      const comeAndGo = (count: number): void => {
        for (const end = newest + count; newest < end;) {
          const own = new Uint8Array(8).fill(1)
          new DataView(own.buffer).setUint32(4, ++newest)
          ledger.admit(newest, { key: own })
          hear("n2", commands(newest, 1, 0))
          turn(0)
        }
        told.length = 0
      }
      comeAndGo(2 * maxSessions)
      collectGarbage()
      const before = process.memoryUsage().heapUsed
      comeAndGo(40_000)
      collectGarbage()
      assert.isBelow(process.memoryUsage().heapUsed - before, 1024 * 1024)
    }))

  it.effect("keeps only so much of what others send, and nothing that makes no sense", () =>
    Effect.gen(function*() {
      const { hear, turn } = yield* make()
      hear("n2", commands(7, 1))
      hear("browser", commands(1, 1), true)
      assert.strictEqual(turn(0), 0)
      for (let number = 1; number <= 50; number++) hear("n2", commands(1, number))
      assert.deepStrictEqual([0, 0, 0, 0].map((now) => turn(now)), [1, 1, 1, 0])
      hear("n2", commands(1, 4, 500))
      assert.strictEqual(turn(0), 1, "a single command may be larger than both bounds")
    }))

  it.effect("keeps what comes before it knows what earlier leaders have added", () =>
    Effect.gen(function*() {
      const { hear, turn, turns } = yield* make()
      hear("n2", commands(1, 1, 10))
      hear("n3", commands(2, 1, 10))
      assert.strictEqual(turn(0, 0), 0)
      assert.strictEqual(turns.wanted, 1, "it has applied the first entry of its term in this turn")
      assert.strictEqual(turn(1), 2)
    }))

  it.effect("tells a node at once which of its commands are missing, and which ones the log has", () =>
    Effect.gen(function*() {
      const { hear, told, turn } = yield* make()
      for (const number of [2, 1, 1]) {
        hear("n2", commands(1, number))
        turn(0)
      }
      assert.deepStrictEqual(
        told.map((message) =>
          message?._tag === "Open" || message?._tag === "Commands" ? message : [message?._tag, message?.next]
        ),
        [["Wanted", 1], ["Taken", 2], ["Taken", 2]]
      )
    }))

  it.effect("asks again for what its engine has refused, and lets others answer for their own batches", () =>
    Effect.gen(function*() {
      const { forwarding, hear, state, told, turn } = yield* make()
      hear("n2", commands(1, 1))
      assert.deepInclude(forwarding.collect(0, state)[0], { batch: 1 })
      forwarding.decided({ _tag: "Refused", batch: 1, reason: "Busy" }, 0, state)
      assert.deepStrictEqual(told, [{ _tag: "Wanted", session: 1, round: 0, next: 1, pause: 50 }])
      hear("n2", commands(1, 1))
      assert.strictEqual(turn(1), 1)
    }))

  it.effect("says of no copy that it is in the log before the engine has taken the first one", () =>
    Effect.gen(function*() {
      const { forwarding, hear, state, told, turn } = yield* make()
      const small = (round: number) => ({ ...commands(1, 1, 10), round })
      for (const round of [0, 1]) hear("n2", small(round))
      forwarding.collect(0, state)
      assert.deepStrictEqual(told, [])
      forwarding.decided({ _tag: "Refused", batch: 1, reason: "Busy" }, 0, state)
      assert.deepStrictEqual(
        told.splice(0),
        [0, 1].map((round) => ({ _tag: "Wanted", session: 1, round, next: 1, pause: 50 }))
      )
      for (const round of [1, 2]) hear("n2", small(round))
      assert.strictEqual(turn(1), 1)
      assert.deepStrictEqual(told, [1, 2].map((round) => ({ _tag: "Taken", session: 1, round, next: 2 })))
    }))

  const refusals = [
    { why: "it is too large for this leader", checks: true, isUniform: true, maxCommandBytes: 2 },
    { why: "its node has not heard that a member does not know it", checks: true, isUniform: false },
    { why: "its node checks nothing", checks: false, isUniform: true }
  ]
  for (const { checks, isUniform, maxCommandBytes = 1000, why } of refusals) {
    it.effect(`withdraws the number of a command that may not come into the log: ${why}`, () =>
      Effect.gen(function*() {
        const obstacle = (command: Uint8Array | string) => command[0] === 7 ? { reason: "it is unknown" } : undefined
        const checkFor = () => ({ isUniform, obstacle })
        const door = new Admission({ maxCommandBytes, checkFor, others: () => others, onBusy: () => {} })
        const { forwarding, hear, state } = yield* make([], 1, { admission: door, checksCommands: () => checks })
        const rows = [Uint8Array.of(7, 7, 7), Uint8Array.of(8)].map((command, place) =>
          rowOf({ numbered: { session: 1, number: place + 1 }, command })
        )
        hear("n2", { _tag: "Commands", session: 1, round: 0, first: 1, last: 2, ...join(rows) })
        const input = forwarding.collect(0, state)[0]
        const entries = input?._tag === "Propose" ? forwarding.entries(input.batch, 1, 1) : undefined
        assert.deepStrictEqual(split(entries ?? assert.fail()).map((entry) => marksOf(entry.subarray(1))), [
          { numbered: { session: 1, number: 1 }, isCancelled: true },
          { numbered: { session: 1, number: 2 }, command: Uint8Array.of(8) }
        ])
      }))
  }

  it.effect("writes nothing as long as nothing happens", () =>
    Effect.gen(function*() {
      const { forwarding, state } = yield* make()
      for (const now of [1000, 61_001, 1_000_000]) {
        yield* TestClock.setTime(now)
        assert.isUndefined(forwarding.collect(now, state)[0])
      }
    }))

  it.effect("hears each answer once", () =>
    Effect.gen(function*() {
      const { forwarding, hear, turn } = yield* make()
      let heard = 0
      forwarding.clients.onResponse = () => void heard++
      hear("n2", { _tag: "Taken", session: 1, round: 0, next: 1 })
      for (const now of [0, 1, 2]) turn(now)
      assert.strictEqual(heard, 1)
    }))

  it.effect("writes the time when the state waits for it, at most every ten milliseconds", () =>
    Effect.gen(function*() {
      const { forwarding, ledger, state, turn, turns } = yield* make()
      yield* TestClock.adjust(1000)
      ledger.admit(3, { time: 1000 })
      forwarding.timeAdvanced(1000, 1000)
      forwarding.setDue(500_000)
      forwarding.setDue(1005)
      assert.strictEqual(turns.wanted, 2)
      assert.strictEqual(forwarding.deadline(1000, state), 1005)
      yield* TestClock.adjust(5)
      assert.deepStrictEqual([1005, 1006, 1014, 1015].map((now) => turn(now)), [1, 0, 0, 1])
    }))

  it.effect("writes the time every minute while the state will change later", () =>
    Effect.gen(function*() {
      const { forwarding, ledger, state } = yield* make()
      yield* TestClock.adjust(1000)
      ledger.admit(3, { time: 1000 })
      forwarding.timeAdvanced(1000, 1000)
      forwarding.setDue(500_000)
      assert.strictEqual(forwarding.deadline(1000, state), 61_000)
    }))

  it.effect("adds nothing that came while another node led", () =>
    Effect.gen(function*() {
      const { forwarding, hear, turn } = yield* make()
      hear("n2", commands(1, 1))
      forwarding.collect(0, { ...node({ term: 1 }), leader: "n3" })
      assert.strictEqual(turn(0), 0)
    }))

  it.effect("adds new commands behind the older ones, also if it forwards none", () =>
    Effect.gen(function*() {
      for (const isOn of [true, false]) {
        const { forwarding, state } = yield* make([], 1, { isForwardingEnabled: isOn })
        const since = State.isLeader(state) ? state.role.since : assert.fail()
        const routes = [since - 1, since].map((applied) => forwarding.destination(0, { ...state, applied }).route)
        assert.deepStrictEqual(routes, ["wait", "engine"])
      }
    }))

  it.effect("first adds the commands that it has sent to the leader before it", () =>
    Effect.gen(function*() {
      const { forwarding, ledger, state, turn, turns } = yield* make()
      const route = () => forwarding.destination(0, state).route
      assert.strictEqual(route(), "engine")
      forwarding.clients.push({ payload: new Uint8Array(1), isSent: false, receiver: () => {} })
      forwarding.endIteration(0, { ...state, leader: "n2", term: state.term - 1 })
      assert.strictEqual(route(), "leader")
      turns.wanted = 0
      forwarding.endIteration(0, state)
      assert.isAtLeast(turns.wanted, 1)
      ledger.admit(3, { key: key(9) })
      forwarding.applied(nothing, { term: state.term, index: 3 })
      for (let count = 0; count < 3; count++) turn(0)
      assert.strictEqual(route(), "engine")
    }))

  it.effect("writes down what all members can do, again and again until the log has it", () =>
    Effect.gen(function*() {
      const { ledger, turn } = yield* make(["lock"])
      assert.deepStrictEqual([0, 100, 499, 500, 900, 1000].map((now) => turn(now)), [1, 0, 0, 1, 0, 1])
      ledger.admit(3, { agreed: ["lock"] })
      assert.strictEqual(turn(5000), 0)
      ledger.admit(4, { agreed: ["lock", "key"] })
      assert.strictEqual(turn(9000), 0, "some member has come back with an earlier release")
    }))

  it.effect("writes down that all members do without what they could do before", () =>
    Effect.gen(function*() {
      const { forwarding, ledger, state, turn } = yield* make(["lock", "-key"])
      ledger.admit(3, { agreed: ["lock", "key"] })
      const input = forwarding.collect(0, state)[0]
      const entries = input?._tag === "Propose" ? forwarding.entries(input.batch, 4, 1) : undefined
      assert.deepStrictEqual(marksOf(entries?.bytes.subarray(1) ?? assert.fail()), { agreed: ["lock"] })
      ledger.admit(4, { agreed: ["lock"] })
      assert.strictEqual(turn(5000), 0)
    }))
})

describe("a node", () => {
  it.effect("forwards commands to the leader, unless it is a witness, which has no replies", () =>
    Effect.gen(function*() {
      const { forwarding } = yield* make()
      const founders = [{ id: "n1", address: "n1" }, { id: "n2", address: "n2" }]
      const at = (isWitness: boolean) => {
        const members = founders.map((each) => isWitness && each.id === "n1" ? { ...each, isWitness } : each)
        const state = { ...node({ membership: { ...Membership.make(members), format: 1 } }), leader: "n2" }
        const { route } = forwarding.destination(0, state)
        return route
      }
      assert.deepStrictEqual([false, true, false].map(at), ["leader", "engine", "leader"])
    }))

  it.effect("lets its engine refuse commands at once if it is no member, or forwards none", () =>
    Effect.gen(function*() {
      const outside = node({ membership: { ...membership(["n2", "n3"]), format: 1 } })
      assert.strictEqual((yield* make()).forwarding.destination(0, outside).route, "engine")
      const { forwarding, state } = yield* make([], 1, { isForwardingEnabled: false })
      const following = { ...node({ membership: { ...membership(["n1", "n2"]), format: 1 } }), leader: "n2" }
      assert.deepInclude(forwarding.destination(0, following), { route: "engine" })
      assert.strictEqual(forwarding.destination(0, state).route, "engine")
    }))

  it.effect("continues the clock of the cluster from a snapshot, and writes no time twice", () =>
    Effect.gen(function*() {
      const { forwarding, ledger, state } = yield* make()
      yield* TestClock.adjust(1000)
      ledger.admit(3, { time: 5000 })
      forwarding.restored(3, 1000)
      assert.isUndefined(forwarding.stamp(1000, { ...state, heardLeaderAt: 1000 }))
      yield* TestClock.adjust(10)
      assert.strictEqual(forwarding.stamp(1010, { ...state, heardLeaderAt: 1010 }), 5010)
    }))

  it.effect("writes and sends nothing that members of an earlier release could not read", () =>
    Effect.gen(function*() {
      const { forwarding, state, told, turn } = yield* make(["lock"], 0)
      yield* TestClock.adjust(1000)
      forwarding.setDue(0)
      assert.isUndefined(forwarding.stamp(1000, state))
      assert.strictEqual(turn(1000), 0)
      forwarding.clients.push({ payload: new Uint8Array(1), isSent: false, receiver: () => {} })
      forwarding.endIteration(1000, { ...state, leader: "n2" })
      assert.deepStrictEqual(told, [])
    }))

  it.effect("wakes up to repeat what the leader may not have heard", () =>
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

  it.effect("of a new cluster waits a short time until it can forward commands", () =>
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

  it.effect("sends its first commands as soon as it has a session, and tells callers what a command threw", () =>
    Effect.gen(function*() {
      const { forwarding, ledger, state, turns } = yield* make()
      const told: Array<unknown> = []
      const following = { ...state, leader: "n2" }
      forwarding.clients.push({ payload: new Uint8Array(1), isSent: false, receiver: (exit) => told.push(exit) })
      forwarding.endIteration(0, following)
      turns.wanted = 0
      ledger.admit(3, { key: key(9) })
      forwarding.applied(nothing, { term: 0, index: 0 })
      assert.strictEqual(turns.wanted, 1)
      forwarding.endIteration(0, following)
      const command = { position: { term: 1, index: 4 }, payload: new Uint8Array(1), now: 0 }
      const answered = {
        commands: PackedCommands.of([command]),
        sent: [{ session: 3, number: 1, index: 4, place: 0, count: 1 }],
        replies: [new CommandFailed({ command: "Add", defect: "why" })]
      }
      forwarding.applied(answered, { term: 1, index: 1 })
      assert.deepStrictEqual(told, [Exit.die("why")])
    }))
})

it.effect("a node has no reply for a caller whose command stands behind one that its release cannot apply", () =>
  Effect.gen(function*() {
    const { forwarding, ledger, state } = yield* make()
    const told: Array<unknown> = []
    for (const payload of [Uint8Array.of(1), Uint8Array.of(2)]) {
      forwarding.clients.push({ payload, isSent: false, receiver: (exit) => told.push(exit) })
    }
    ledger.admit(3, { key: key(9) })
    forwarding.endIteration(0, { ...state, leader: "n2" })
    const log = [1, 2].map((number) => ({ numbered: { session: 3, number }, command: Uint8Array.of(number) }))
    const entries = { first: 4, runs: [{ start: 4, term: 1 }], ...join(log.map(rowOf)) }
    const { commands, sent } = read(entries, ledger, false)
    forwarding.applied({ commands: commands.slice(0, 1), sent, replies: ["first"] }, { term: 1, index: 4 })
    assert.deepStrictEqual(told, [Exit.succeed("first"), Exit.fail(new Unknown({ position: undefined }))])
  }))

it.effect("a node tells its callers at once that a snapshot has taken the place of their replies", () =>
  Effect.gen(function*() {
    const { forwarding, ledger } = yield* make()
    const told: Array<boolean> = []
    const state = { ...leading({ membership: { ...membership(["n1", "n2"]), format: 1 } }), leader: "n2" }
    forwarding.clients.push({
      payload: new Uint8Array(1),
      isSent: false,
      receiver: (exit) => told.push(Exit.isSuccess(exit))
    })
    forwarding.endIteration(0, state)
    ledger.admit(3, { key: key(9) })
    forwarding.applied(nothing, { term: 1, index: 3 })
    forwarding.endIteration(0, state)
    ledger.admit(4, { numbered: { session: 3, number: 1 }, command: new Uint8Array(1) })
    assert.deepStrictEqual(told, [])
    forwarding.restored(0, 0)
    assert.deepStrictEqual(told, [false])
  }))
