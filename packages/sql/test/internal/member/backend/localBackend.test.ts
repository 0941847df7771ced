/** The local backend under leader changes, and its early replies. */
import * as RunningClock from "@effect-raft/testing/RunningClock"
import { assert, it } from "@effect/vitest"
import { Effect, Latch } from "effect"
import { NotLeader, Unknown } from "effect-raft/RaftError"
import * as LocalBackend from "../../../../src/internal/member/backend/localBackend.ts"
import { Transaction } from "../../../../src/internal/statements/backend.ts"
import type { Reply } from "../../../../src/internal/statements/protocol/statement.ts"
import { Pending } from "../../../../src/internal/workers/applyPipeline.ts"
import { inThread } from "../../../../src/internal/workers/calls.ts"
import { command, OneDatabase, request } from "../../../OneDatabase.ts"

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

/** A member that has applied three commands. Its next command is logged after the one at index `after`. */
const writing = (after?: number) => {
  const one = new OneDatabase()
  one.run("CREATE TABLE t (n UNIQUE)", "INSERT INTO t VALUES (1)", "CREATE TABLE u (n)")
  /** Records database calls, proposals, and waits for the real reply. */
  const events: Array<string> = []
  const call = inThread(one.database)
  const late: Reply = { resultSets: [{ rows: [{ n: "from the log" }] }] }
  const pending = new Pending(Effect.sync(() => (events.push("wait"), late)), after)
  const raft = {
    read: () => Effect.sync(() => events.push("read")),
    propose: () => Effect.sync(() => (events.push("log"), pending)),
    peers: Effect.succeed([])
  }
  const readers: LocalBackend.Readers = {
    flush: () => events.push("flush"),
    read: () => Effect.succeed({ rows: [] }),
    view: Effect.die(new Error("this node has no reader"))
  }
  const recording: typeof call = (name, ...args) => (events.push(name), call(name, ...args))
  const backend = LocalBackend.make(raft, recording, readers, { maxCommandBytes: 1000 })
  const transact = (sql: string) => {
    const transaction = new Transaction(false)
    return Effect.andThen(backend.execute(transaction, request(sql)), () => backend.commit(transaction))
  }
  return { backend, events, late, one, transact }
}

const insert = (n = 2) => command(request("INSERT INTO t VALUES (?) RETURNING n", n))

it.effect("buffered commands are flushed before waiting for the node to catch up", () =>
  Effect.gen(function*() {
    const { backend, events } = writing()
    yield* backend.catchUp({})
    assert.deepStrictEqual(events, ["flush", "read"])
  }))

it.effect("a transaction that directly follows its base does not wait for the apply", () =>
  Effect.gen(function*() {
    const { events, transact } = writing(3)
    assert.deepStrictEqual(yield* transact("INSERT INTO t VALUES (3)"), { resultSets: [] })
    assert.deepStrictEqual(events, ["execute", "log"])
  }))

it.effect("a transaction waits for the apply if another command was, or may have been, committed first", () =>
  Effect.gen(function*() {
    for (const after of [2, 4, undefined]) {
      const { late, transact } = writing(after)
      assert.strictEqual(yield* transact("INSERT INTO t VALUES (3)"), late)
    }
  }))

it.effect("a transaction waits for the apply while SQLite defers checks", () =>
  Effect.gen(function*() {
    const { late, one, transact } = writing(4)
    one.run("CREATE TABLE d (n REFERENCES t(n) DEFERRABLE INITIALLY DEFERRED)")
    assert.strictEqual(yield* transact("INSERT INTO d VALUES (9)"), late)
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

it.effect("a command fails with Unknown if its result is lost to a snapshot or a database error", () =>
  Effect.gen(function*() {
    const applied = { alreadyApplied: true }
    for (
      const reply of [
        applied,
        new Pending(Effect.succeed(applied), 1),
        new Pending(Effect.die("the disk is full"), 1)
      ]
    ) {
      const raft = { read: () => Effect.void, propose: () => Effect.succeed(reply), peers: Effect.succeed([]) }
      const readers: LocalBackend.Readers = { read: () => Effect.die("unused"), view: Effect.die("unused") }
      const backend = LocalBackend.make(raft, inThread(new OneDatabase().database), readers, { maxCommandBytes: 1000 })
      assert.instanceOf(yield* Effect.flip(backend.commit(insert())), Unknown)
    }
  }))

it.effect("a worker's failure is reported without the name of its error class", () =>
  Effect.gen(function*() {
    const error = yield* Effect.flip(writing().backend.view({}))
    assert.strictEqual(error.message, "this node has no reader; try again in 1000 ms")
  }).pipe(Effect.scoped))
