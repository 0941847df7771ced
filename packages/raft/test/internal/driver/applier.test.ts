/** Tests what happens to pending work when a snapshot replaces the state, and when the state machine is blocked. */
import { assert, describe, it } from "@effect/vitest"
import { Clock, Context, Deferred, Effect, Exit } from "effect"
import { Log } from "effect-raft/engine"
import * as Entries from "effect-raft/Entries"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import * as Text from "effect-raft/shared/Text"
import * as StateMachine from "effect-raft/StateMachine"
import { Failed, type Storage, StorageError } from "effect-raft/Storage"
import type { Notes } from "effect-raft/Transport"
import { TestClock } from "effect/testing"
import { EngineClock } from "../../../src/internal/clocks/engineClock.ts"
import { SessionStateMachine } from "../../../src/internal/commands/apply/sessionStateMachine.ts"
import { ChangeNotifier } from "../../../src/internal/commands/changes/changeNotifier.ts"
import { CommandRouter } from "../../../src/internal/commands/commandRouter.ts"
import { Proposals } from "../../../src/internal/commands/proposals.ts"
import { SessionTable } from "../../../src/internal/commands/sessions/sessionTable.ts"
import * as SessionTableSnapshot from "../../../src/internal/commands/sessions/sessionTableSnapshot.ts"
import { Applier } from "../../../src/internal/driver/applier.ts"
import { LogCache } from "../../../src/internal/driver/logCache.ts"
import type { ReadRequest } from "../../../src/internal/driver/requests/reads.ts"
import { defaults } from "../../../src/RaftConfig.ts"
import { membership } from "../../fixtures/Nodes.ts"
import { permissiveAdmission } from "../../fixtures/PermissiveAdmission.ts"

const silent = { send: () => false, listen: () => {} }

const machine = StateMachine.make({
  apply: ({ position }) => position.index,
  read: () => 0,
  snapshot: () => new Uint8Array(1),
  restore: () => {}
})

const snapshotAt = (index: number) => ({ ...Log.noSnapshot(), index, term: 1, size: 1 })

/** An applier whose log is cached up to `last`. It records the snapshots that it takes and restores in `done`. */
const make = Effect.fnUntraced(function*(
  last: number,
  { agreed = [], disk = {}, more = {}, notes = silent, unsupported }: {
    /** The capabilities that the cluster has enabled in each restored snapshot. */
    readonly agreed?: ReadonlyArray<string>
    readonly disk?: Partial<Storage["Service"]>
    readonly more?: Partial<StateMachine.StateMachine["Service"]>
    readonly notes?: Notes
    /** The error with which the state machine rejects every snapshot. */
    readonly unsupported?: StateMachine.SnapshotUnsupported
  } = {}
) {
  const done: Array<string> = []
  const clock = yield* Clock.Clock
  const tail = new LogCache(1024)
  if (last > 0) tail.append(Entries.commands(1, 1, Array.from({ length: last }, () => new Uint8Array(1))))
  const proposals = new Proposals(defaults, () => {}, permissiveAdmission())
  const sessionTable = new SessionTable()
  const feed = new ChangeNotifier()
  const engineClock = new EngineClock(clock)
  const forwarding = new CommandRouter({
    id: "n1",
    clock,
    sessionTable,
    notes: silent,
    isForwardingEnabled: false,
    generateKey: () => new Uint8Array(8),
    proposals,
    common: () => [],
    wake: () => {},
    admission: permissiveAdmission(),
    checksCommands: () => true,
    limits: defaults
  })
  const queryTime = { advance: () => {}, now: 0, setDue: () => {} }
  const context = Context.empty()
  const node = { sessionTable, forwarding, feed, queryTime, clock: engineClock, context }
  const counting = { machine: { ...machine, ...more }, ...node }
  const applier: Applier = new Applier({
    current: {
      state: {
        id: "n1",
        durability: { durable: 0 },
        commit: 0,
        log: Log.empty(),
        term: 0,
        snapshot: { ...Log.empty().boundary, size: 0, checksum: 0 }
      }
    },
    takeSnapshot: Effect.void,
    machine: new SessionStateMachine(counting),
    snapshots: {
      take: (index) => Effect.sync(() => (done.push(`taken ${index}`), 0)),
      skip: () => {},
      throttle: () => undefined,
      restore: ({ index }) =>
        Effect.sync(() => {
          sessionTable.restore({ version: 1, now: 0, agreed, sessions: [] })
          done.push(`restored ${index}`)
          return unsupported ?? true
        }),
      failure: () => undefined
    },
    storage: { ...yield* MemoryStorage.make(MemoryStorage.makeDisk()), ...disk },
    tail,
    clock: engineClock,
    alarms: { all: [], commandThrew: () => {}, has: () => false, raise: () => {}, resolve: () => {} },
    others: { id: "n1", membership: () => membership(["n1", "n2"]), notes, leaderLastIndex: () => undefined },
    electionTimeout: 500,
    lastIterationAt: () => 0,
    lastAtStart: 0,
    wake: () => {},
    onApplied: (index) => void done.push(`applied ${index}`)
  })
  const running = yield* Effect.forkChild(applier.run, { startImmediately: true })
  const saved = Effect.exit(SessionTableSnapshot.take(machine, sessionTable))
  return { applier, done, feed, sessionTable, proposals, running, saved }
})

describe("a snapshot that replaces the state", () => {
  it.effect("is restored as soon as it is durable, and its index is reported to the engine", () =>
    Effect.gen(function*() {
      const { applier, done } = yield* make(0)
      applier.restore({ _tag: "RestoreSnapshot", snapshot: snapshotAt(9), after: 5 })
      applier.start()
      assert.deepStrictEqual(done, [])

      applier.release(5)
      assert.deepStrictEqual(done, ["restored 9", "applied 9"])
    }))

  it.effect("notifies the node's watchers", () =>
    Effect.gen(function*() {
      const { applier, feed } = yield* make(0, { agreed: ["leases"], more: { abilities: ["leases"] } })
      const waiting = yield* Effect.forkChild(feed.until(() => feed.agreed.includes("leases")), {
        startImmediately: true
      })
      applier.restore({ _tag: "RestoreSnapshot", snapshot: snapshotAt(9), after: 0 })
      applier.start()
      yield* Effect.yieldNow
      assert.deepStrictEqual(waiting.pollUnsafe(), Exit.void)
    }))

  it.effect("cancels a pending older snapshot, which would otherwise contain state newer than its index", () =>
    Effect.gen(function*() {
      const { applier, done } = yield* make(0)
      applier.takeSnapshot(4)
      applier.restore({ _tag: "RestoreSnapshot", snapshot: snapshotAt(9), after: 0 })
      applier.start()
      assert.deepStrictEqual(done, ["restored 9", "applied 9"])
    }))

  it.effect("completes the proposals that it covers, and later proposals get their own replies", () =>
    Effect.gen(function*() {
      const { applier, proposals } = yield* make(12)
      const callers = yield* Effect.forEach(
        ["a", "b"],
        (command) => Effect.forkChild(proposals.propose(command), { startImmediately: true })
      )
      proposals.take()
      proposals.accepted({ _tag: "Accepted", batch: 1, from: 9, to: 10, term: 1 })

      applier.restore({ _tag: "RestoreSnapshot", snapshot: snapshotAt(9), after: 0 })
      applier.applyUpTo(12)
      applier.start()

      const [first, second] = callers.map((caller) => caller.pollUnsafe())
      assert.match(`${first}`, /Unknown/)
      assert.deepStrictEqual(second, Exit.succeed(10))
    }))

  it.effect("may remove entries that are being read", () =>
    Effect.gen(function*() {
      const isGone = yield* Deferred.make<never, StorageError>()
      const { applier, done, running } = yield* make(0, { disk: { read: () => Deferred.await(isGone) } })
      applier.applyUpTo(4)
      applier.start()
      applier.restore({ _tag: "RestoreSnapshot", snapshot: snapshotAt(9), after: 0 })
      yield* Deferred.fail(
        isGone,
        new StorageError({ reason: new Failed({ operation: "read", path: "log", cause: "gone" }) })
      )
      yield* Effect.yieldNow

      assert.isUndefined(running.pollUnsafe())
      assert.deepStrictEqual(done, ["restored 9", "applied 9"])
    }))
})

describe("a state machine that returns too few replies", () => {
  it.effect("stops the node with a StateMachine error", () =>
    Effect.gen(function*() {
      const { applier, running } = yield* make(3, { more: { apply: () => Effect.succeed([1, 2]) } })
      applier.applyUpTo(3)
      applier.start()
      assert.match(`${running.pollUnsafe()}`, /StateMachine/)
    }))
})

describe("a state machine that waits for a newer version", () => {
  it.effect("has applied the preceding entries, and can be snapshotted again once a restore has unblocked it", () =>
    Effect.gen(function*() {
      const unknown = new StateMachine.CommandUnsupported({ detail: "no command Double" })
      // The applier passes the first entry alone, then the next two as a batch.
      const apply = (commands: ReadonlyArray<StateMachine.Command>) =>
        Effect.succeed(commands.map(({ position: { index } }) => index < 3 ? index : unknown))
      const { applier, done, saved } = yield* make(3, { more: { apply } })
      applier.applyUpTo(3)
      applier.start()
      assert.deepStrictEqual(done, ["applied 1", "applied 2"])
      assert.match(applier.warnings.join(), /cannot apply entry 3.*no command Double/)
      assert.match(`${yield* saved}`, /blocked until the node runs another version/)

      applier.restore({ _tag: "RestoreSnapshot", snapshot: snapshotAt(9), after: 0 })
      applier.start()
      assert.deepStrictEqual(applier.warnings, [])
      assert.isTrue(Exit.isSuccess(yield* saved))
    }))

  it.effect("attempts an unsupported snapshot only once, and serves stale reads", () =>
    Effect.gen(function*() {
      const unsupported = new StateMachine.SnapshotUnsupported({ detail: "no version 2" })
      const { applier, done } = yield* make(0, { unsupported })
      applier.restore({ _tag: "RestoreSnapshot", snapshot: snapshotAt(9), after: 0 })
      applier.start()
      const reads = { retry: () => {}, complete: () => void done.push("answered") }
      const queries = [{ query: "a", answer: () => {} }]
      applier.read({ index: 0, validUntil: Number.POSITIVE_INFINITY, requests: queries, reads })
      applier.start()
      assert.deepStrictEqual(done, ["restored 9", "answered"])
      assert.match(applier.warnings.join(), /no version 2/)
    }))

  it.effect("receives no command once the cluster has enabled a capability that it lacks", () =>
    Effect.gen(function*() {
      const { applier, done, sessionTable } = yield* make(3)
      sessionTable.restore({ version: 1, now: 0, agreed: ["leases"], sessions: [] })
      applier.applyUpTo(3)
      applier.start()
      assert.deepStrictEqual([done, applier.applied], [[], 0])
      assert.include(applier.guard.status(), { isBlocked: true, reads: "Serve" })
    }))

  it.effect("blocks immediately after restoring a snapshot with a capability that it lacks, and is not snapshotted", () =>
    Effect.gen(function*() {
      const { applier, saved } = yield* make(0, { agreed: ["leases"] })
      applier.restore({ _tag: "RestoreSnapshot", snapshot: snapshotAt(9), after: 0 })
      applier.start()
      assert.include(applier.guard.status(), { isBlocked: true, reads: "Serve" })
      assert.match(applier.warnings.join(), /the cluster has enabled leases, which this version does not support/)
      assert.match(`${yield* saved}`, /blocked until the node runs another version/)
    }))
})

it.effect("a query waits for its own read index, even if other queries complete meanwhile", () =>
  Effect.gen(function*() {
    const { applier } = yield* make(3)
    const answered: Array<unknown> = []
    const reads = { retry: () => {}, complete: ({ query }: ReadRequest) => void answered.push(query) }
    for (const index of [3, 0]) {
      const queries = [{ query: `at ${index}`, answer: () => {} }]
      applier.read({ index, validUntil: Number.POSITIVE_INFINITY, requests: queries, reads })
    }
    applier.start()
    assert.deepStrictEqual(answered, ["at 0"])
    applier.applyUpTo(3)
    applier.start()
    assert.deepStrictEqual(answered, ["at 0", "at 3"])
  }))

it.effect("callers that query in a tight loop do not starve commands", () =>
  Effect.gen(function*() {
    const { applier } = yield* make(3)
    let answers = 0
    const request = () => {
      const queries = [{ query: "how many?", answer: () => {} }]
      applier.read({ index: 0, validUntil: Number.POSITIVE_INFINITY, requests: queries, reads })
    }
    const complete = () => {
      answers++
      if (applier.applied < 3 && answers < 1000) request()
    }
    const reads = { retry: () => {}, complete }
    applier.applyUpTo(3)
    request()
    applier.start()
    yield* Effect.repeat(Effect.yieldNow, { while: () => answers < 1000 && applier.applied < 3 })
    assert.isBelow(answers, 10)
  }))

it.effect("a large batch of queries yields to other fibers", () =>
  TestClock.testClockWith((clock) => {
    let answered = 0
    // Each query blocks the event loop for a millisecond.
    const busy: Clock.Clock = Object.assign(Object.create(clock), {
      monotonicTimeNanosUnsafe: () => BigInt(answered * 1_000_000),
      currentTimeMillisUnsafe: () => answered
    })
    return Effect.provideService(
      Effect.gen(function*() {
        const { applier } = yield* make(0)
        const queries = Array.from({ length: 100 }, () => ({ query: "a", answer: () => {} }))
        const reads = { retry: () => {}, complete: () => void answered++ }
        applier.read({ index: 0, validUntil: Number.POSITIVE_INFINITY, requests: queries, reads })
        applier.start()
        assert.isAtMost(answered, 10)
        yield* Effect.repeat(Effect.yieldNow, { while: () => answered < 100 })
      }),
      Clock.Clock,
      busy
    )
  }))

it.effect("a peer receives the state hash at exactly the index it requested, however many entries are pending", () =>
  Effect.gen(function*() {
    const sent: Array<string> = []
    let request: (after: number) => void = () => {}
    let applied = 0
    const { applier } = yield* make(10, {
      more: {
        apply: (commands) => Effect.sync(() => commands.map(() => ++applied)),
        keep: () => ({ form: "count", bytes: ((count) => () => [new Uint8Array(count)])(applied) })
      },
      notes: {
        send: (_, note) => sent.push(Text.decode(note)) > 0,
        listen: (receive) => {
          request = (after) => receive(Text.encode(JSON.stringify({ after })), "n2", false)
        }
      }
    })
    request(4)
    applier.applyUpTo(10)
    applier.start()
    yield* TestClock.adjust(10)
    request(10)
    for (let step = 0; step < 3; step++) yield* TestClock.adjust(10)

    assert.strictEqual(applier.applied, 10)
    const [first, second] = sent.map((note) => /"after":(\d+),"state":"count (\d+)/.exec(note)?.slice(1).map(Number))
    assert.deepStrictEqual([first?.[0], second?.[0]], [4, 10])
    assert.strictEqual(Number(second?.[1]) - Number(first?.[1]), 6, "each of the six commands in between adds a byte")
  }))

it.effect("a snapshot is taken exactly at its index, however many entries are pending", () =>
  Effect.gen(function*() {
    const { applier, done } = yield* make(100)
    applier.takeSnapshot(40)
    applier.applyUpTo(100)
    applier.start()
    for (let step = 0; step < 3; step++) yield* TestClock.adjust(10)

    const index = done.indexOf("taken 40")
    assert.deepStrictEqual([done[index - 1], done.at(-1)], ["applied 40", "applied 100"])
  }))
