/** The local backend under leader changes, and speculative execution while replication is slow. */
import * as RunningClock from "@effect-raft/testing/RunningClock"
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Latch, Option } from "effect"
import { NotLeader, Unknown } from "effect-raft/RaftError"
import { TestClock } from "effect/testing"
import { type Backend, Transaction } from "../../../src/internal/client/backend.ts"
import * as LocalBackend from "../../../src/internal/client/localBackend.ts"
import type { Command, Reply } from "../../../src/internal/protocol/statement.ts"
import { Pending } from "../../../src/internal/workers/applyPipeline.ts"
import { inThread } from "../../../src/internal/workers/calls.ts"
import { command, OneDatabase, request, summarize } from "../../OneDatabase.ts"

/** A backend whose first `failures` reads fail because the leader changed. */
const backendWith = (failures: number) => {
  let left = failures
  const never = () => Effect.die(new Error("unexpected call"))
  const raft = {
    read: () => Effect.suspend(() => left-- > 0 ? Effect.fail(new NotLeader({ leader: "n2" })) : Effect.void),
    propose: never,
    peers: Effect.succeed([])
  }
  const readers: LocalBackend.Readers = { read: () => Effect.succeed({ rows: [] }), view: never() }
  return LocalBackend.make(raft, never, readers, { maxCommandBytes: 1000 })
}

it.effect("a read is retried after a leader change, unless it is a stale read", () =>
  Effect.gen(function*() {
    yield* backendWith(2).catchUp({})
    yield* backendWith(2).catchUp({ consistency: "lease" })
    // A state that exceeds the staleness bound only gets older.
    const error = yield* Effect.flip(backendWith(2).catchUp({ consistency: "stale", maxAge: 100 }))
    assert.deepStrictEqual(error, new NotLeader({ leader: "n2" }))
  }).pipe(Effect.provide(RunningClock.layer)))

/**
 * A member that has applied three commands. `afters` gives the predecessor index of each following command; after that,
 * commands are contiguous.
 */
const writing = (...afters: Array<number | undefined>) => {
  const one = new OneDatabase()
  one.run("CREATE TABLE t (n UNIQUE)", "INSERT INTO t VALUES (1)", "CREATE TABLE u (n)")
  /** Records database calls, proposals, and waits for the real reply. */
  const events: Array<string> = []
  const call = inThread(one.database)
  const committed = Latch.makeUnsafe(true)
  const late: Reply = { resultSets: [{ rows: [{ n: "from the log" }] }] }
  let lastId = 3
  const pending = () => {
    const after = afters.length > 0 ? afters.shift() : lastId
    lastId = (after ?? lastId) + 1
    return new Pending(Effect.sync(() => (events.push("wait"), late)), lastId, after)
  }
  const raft = {
    read: () => Effect.sync(() => events.push("read")),
    propose: () => Effect.suspend(() => (events.push("log"), Effect.map(committed.await, pending))),
    peers: Effect.succeed([])
  }
  const readers: LocalBackend.Readers = {
    flush: () => events.push("flush"),
    read: () => Effect.succeed({ rows: [] }),
    view: Effect.die("unused")
  }
  const recording: typeof call = (name, ...args) => (events.push(name), call(name, ...args))
  const backend = LocalBackend.make(raft, recording, readers, { maxCommandBytes: 1000 })
  const together = (...commands: ReadonlyArray<Command>) =>
    Effect.forEach(commands, backend.commit, { concurrency: "unbounded" })
  return { backend, committed, events, late, one, together }
}

const insert = (n = 2) => command(request("INSERT INTO t VALUES (?) RETURNING n", n))
const inserted = (n: number): Reply => ({ resultSets: [{ rows: [{ n }] }] })

it.effect("buffered commands are flushed before waiting for the node to catch up", () =>
  Effect.gen(function*() {
    const { backend, events } = writing()
    yield* backend.catchUp({})
    assert.deepStrictEqual(events, ["flush", "read"])
  }))

it.effect("concurrent writes are executed speculatively as a group, and their callers do not wait for the apply", () =>
  Effect.gen(function*() {
    const { events, together } = writing()
    const [first, twice, third] = yield* together(insert(2), insert(2), insert(3))
    assert.deepStrictEqual([first, third], [inserted(2), inserted(3)])
    assert.strictEqual(twice !== undefined && "rejection" in twice && twice.rejection.errcode, 2067)
    assert.deepStrictEqual(events, ["speculate", "log", "log", "log"])
  }))

it.effect("a single transaction needs no speculation, but several do because they may conflict", () =>
  Effect.gen(function*() {
    const counting = Effect.fnUntraced(function*({ execute }: Backend) {
      const transaction = new Transaction(false)
      yield* execute(transaction, request("INSERT INTO u SELECT count(*) FROM u RETURNING n"))
      return transaction
    })
    const lone = writing()
    assert.deepStrictEqual(yield* lone.together(yield* counting(lone.backend)), [{ resultSets: [] }])
    assert.deepStrictEqual(lone.events, ["execute", "log"])
    const { backend, events, together } = writing()
    const replies = yield* together(yield* counting(backend), yield* counting(backend))
    assert.deepStrictEqual(replies.map(summarize), [[], "conflict"])
    assert.deepStrictEqual(events, ["execute", "execute", "speculate", "log", "log"])
  }))

it.effect("speculative replies are discarded if another command was, or may have been, committed first", () =>
  Effect.gen(function*() {
    for (const after of [2, 4, undefined]) {
      const { late, together } = writing(after)
      assert.sameOrderedMembers(yield* together(insert(2), insert(3)), [late, late])
      const lone = writing(after)
      const transaction = new Transaction(false)
      yield* lone.backend.execute(transaction, request("INSERT INTO t VALUES (3)"))
      assert.strictEqual(yield* lone.backend.commit(transaction), lone.late)
    }
  }))

it.effect("speculation is skipped for schema changes and while SQLite defers checks", () =>
  Effect.gen(function*() {
    const changing = writing()
    assert.strictEqual(yield* changing.backend.commit(command(request("CREATE TABLE v (n)"))), changing.late)
    // SQLite detects the missing row only at commit.
    const { backend, late, one } = writing(4)
    one.run("CREATE TABLE d (n REFERENCES t(n) DEFERRABLE INITIALLY DEFERRED)")
    assert.strictEqual(yield* backend.commit(command(request("INSERT INTO d VALUES (9)"))), late)
    const lone = writing(4)
    lone.one.run("CREATE TABLE d (n REFERENCES t(n) DEFERRABLE INITIALLY DEFERRED)")
    const transaction = new Transaction(false)
    yield* lone.backend.execute(transaction, request("INSERT INTO d VALUES (9)"))
    assert.strictEqual(yield* lone.backend.commit(transaction), lone.late)
  }))

it.effect("speculative replies are used up to the first interleaved command", () =>
  Effect.gen(function*() {
    const { late, together } = writing(3, 4, 6)
    const replies = yield* together(insert(2), insert(3), insert(4), insert(5))
    assert.deepStrictEqual(replies, [inserted(2), inserted(3), late, late])
  }))

it.effect.each<[gone: number, afters: Array<number | undefined>]>([[0, []], [1, []], [1, [3, undefined]]])(
  "speculative replies are discarded after a command whose caller was interrupted: %j",
  ([gone, afters]) =>
    Effect.gen(function*() {
      const { backend, committed, late } = writing(...afters)
      committed.closeUnsafe()
      const start = (n: number) => Effect.forkChild(backend.commit(insert(n)), { startImmediately: true })
      const fibers = yield* Effect.forEach([2, 3, 4], start)
      yield* TestClock.adjust(1)
      yield* Fiber.interruptAll(fibers.splice(gone, 1))
      yield* committed.open
      assert.deepStrictEqual(yield* Fiber.joinAll(fibers), [gone === 0 ? late : inserted(2), late])
    })
)

it.effect("speculation is skipped while another command is in flight, and for an oversized group", () =>
  Effect.gen(function*() {
    const { backend, committed, events, late, together } = writing()
    committed.closeUnsafe()
    const first = yield* Effect.forkChild(backend.commit(insert(2)), { startImmediately: true })
    yield* TestClock.adjust(1)
    const second = yield* Effect.forkChild(backend.commit(insert(3)), { startImmediately: true })
    yield* TestClock.adjust(1)
    yield* committed.open
    assert.deepStrictEqual(yield* Fiber.joinAll([first, second]), [inserted(2), late])
    const large = command(request(`DELETE FROM t WHERE n = '${"x".repeat(500)}'`))
    yield* together(large, large)
    yield* together(large)
    assert.deepStrictEqual(
      events.filter((each) => each !== "wait").join(" "),
      "speculate log log log log speculate log"
    )
  }))

it.effect("the caller gets the applied reply if speculation fails", () =>
  Effect.gen(function*() {
    const { backend, late, one } = writing()
    one.database.close()
    assert.strictEqual(yield* backend.commit(insert()), late)
  }))

it.effect("a commit waits for the statements that other transactions have in flight", () =>
  Effect.gen(function*() {
    const call = inThread(new OneDatabase().database)
    const responding = Latch.makeUnsafe()
    let proposed = 0
    const propose = () => Effect.andThen(Effect.sync(() => proposed++), Effect.never)
    const raft = { read: () => Effect.void, propose, peers: Effect.succeed([]) }
    const readers: LocalBackend.Readers = { read: () => Effect.die("unused"), view: Effect.die("unused") }
    const slow: typeof call = (name, ...args) => Effect.andThen(responding.await, call(name, ...args))
    const backend = LocalBackend.make(raft, slow, readers, { maxCommandBytes: 1000 })
    yield* Effect.forkChild(backend.execute(new Transaction(false), request("SELECT 1")), { startImmediately: true })
    yield* Effect.forkChild(backend.commit(new Transaction(false)), { startImmediately: true })
    assert.strictEqual(proposed, 0)
    yield* responding.open
    for (let tick = 0; tick < 5; tick++) yield* Effect.yieldNow
    assert.strictEqual(proposed, 1)
  }))

it.effect("a write can be interrupted during speculation", () =>
  Effect.gen(function*() {
    const raft = { read: () => Effect.void, propose: () => Effect.never, peers: Effect.succeed([]) }
    const readers: LocalBackend.Readers = { read: () => Effect.die("unused"), view: Effect.die("unused") }
    const silent = () => Effect.callback<never>(() => {})
    const backend = LocalBackend.make(raft, silent, readers, { maxCommandBytes: 1000 })
    assert.isTrue(Option.isNone(yield* Effect.timeoutOption(backend.commit(insert()), 10)))
  }).pipe(Effect.provide(RunningClock.layer)))

it.effect("a command fails with Unknown if its result is lost to a snapshot or a database error", () =>
  Effect.gen(function*() {
    const applied = { alreadyApplied: true }
    for (
      const reply of [
        applied,
        new Pending(Effect.succeed(applied), 2, 1),
        new Pending(Effect.die("the disk is full"), 2, 1)
      ]
    ) {
      const raft = { read: () => Effect.void, propose: () => Effect.succeed(reply), peers: Effect.succeed([]) }
      const readers: LocalBackend.Readers = { read: () => Effect.die("unused"), view: Effect.die("unused") }
      const backend = LocalBackend.make(raft, inThread(new OneDatabase().database), readers, { maxCommandBytes: 1000 })
      assert.instanceOf(yield* Effect.flip(backend.commit(insert())), Unknown)
    }
  }))
