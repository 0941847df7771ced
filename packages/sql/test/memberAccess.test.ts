/** What a client gets of a member whose leader changes, and whose log needs longer than its database. */
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Latch, Option } from "effect"
import { NotLeader, Unknown } from "effect-raft/RaftError"
import { TestClock } from "effect/testing"
import { Transaction } from "../src/internal/client/Access.ts"
import * as MemberAccess from "../src/internal/client/memberAccess.ts"
import type { Reply } from "../src/internal/commands/Statement.ts"
import { here } from "../src/internal/node/calls.ts"
import { Pending } from "../src/internal/node/Pipeline.ts"
import { command, OneDatabase, request } from "./OneDatabase.ts"

/** Fails so often, because another node leads from then on. */
const accessTo = (failures: number) => {
  let left = failures
  const never = () => Effect.die(new Error("nothing is written here"))
  const raft = {
    read: () => Effect.suspend(() => left-- > 0 ? Effect.fail(new NotLeader({ leader: "n2" })) : Effect.void),
    propose: never,
    peers: Effect.succeed([])
  }
  const readers: MemberAccess.Readers = { read: () => Effect.succeed({ rows: [] }), view: never() }
  return MemberAccess.make(raft, never, readers, { maxCommandBytes: 1000 })
}

it.live("a question is asked again if another node leads by then", () =>
  Effect.gen(function*() {
    yield* accessTo(2).catchUp({})
    yield* accessTo(2).catchUp({ consistency: "lease" })
    // A state that is too old is older still a moment later.
    const error = yield* Effect.flip(accessTo(2).catchUp({ consistency: "stale", maxAge: 100 }))
    assert.deepStrictEqual(error, new NotLeader({ leader: "n2" }))
  }))

/** A member with three commands in its database, whose log takes others behind the entry `after`. */
const writing = (after: number | undefined) => {
  const one = new OneDatabase()
  one.run("CREATE TABLE t (n UNIQUE)", "INSERT INTO t VALUES (1)", "CREATE TABLE u (n)")
  const counts = { tried: 0, asked: 0 }
  const call = here(one.database)
  const committed = Latch.makeUnsafe()
  /** Open once the database has carried out what the log has. */
  const carriedOut = Latch.makeUnsafe(true)
  const late: Reply = { answers: [{ rows: [{ n: "as the log has it" }] }] }
  const raft = {
    read: () => Effect.void,
    propose: () =>
      Effect.as(
        committed.await,
        new Pending(Effect.andThen(carriedOut.await, Effect.sync(() => (counts.asked++, late))), after)
      ),
    peers: Effect.succeed([])
  }
  const readers: MemberAccess.Readers = { read: () => Effect.succeed({ rows: [] }), view: Effect.die("unused") }
  const listening: typeof call = (name, ...args) => (counts.tried++, call(name, ...args))
  const access = MemberAccess.make(raft, listening, readers, { maxCommandBytes: 1000 })
  return { access, carriedOut, committed, counts, late, one }
}

const insert = () => command(request("INSERT INTO t VALUES (2) RETURNING n"))

it.effect("a lone write is tried while the log takes it, and its caller waits for nothing else", () =>
  Effect.gen(function*() {
    const { access, committed, counts } = writing(3)
    committed.openUnsafe()
    assert.deepStrictEqual(yield* access.commit(insert()), { answers: [{ rows: [{ n: 2 }] }] })
    const twice = yield* access.commit(command(request("INSERT INTO t VALUES (1)")))
    assert.strictEqual("refusal" in twice && twice.refusal.errcode, 2067)
    const transaction = new Transaction(false)
    yield* access.next(transaction, request("INSERT INTO t VALUES (3)"))
    assert.deepStrictEqual(yield* access.commit(transaction), { answers: [] })
    assert.deepStrictEqual(counts, { tried: 3, asked: 0 })
  }))

it.effect("what was tried does not count if another command came first, or may have", () =>
  Effect.gen(function*() {
    for (const after of [2, 4, undefined]) {
      const { access, committed, counts, late } = writing(after)
      committed.openUnsafe()
      assert.strictEqual(yield* access.commit(insert()), late)
      const transaction = new Transaction(false)
      yield* access.next(transaction, request("INSERT INTO t VALUES (3)"))
      assert.strictEqual(yield* access.commit(transaction), late)
      assert.strictEqual(counts.asked, 2)
    }
  }))

it.effect("only what is certain is foretold, and only to a lone caller", () =>
  Effect.gen(function*() {
    const { access, carriedOut, committed, counts, late, one } = writing(3)
    const both = Effect.all([access.commit(insert()), access.commit(insert())], { concurrency: 2 })
    yield* Effect.all([both, committed.open], { concurrency: 2 })
    assert.deepStrictEqual(counts, { tried: 1, asked: 1 })
    const large = `DELETE FROM t WHERE n = '${"x".repeat(1000)}'`
    for (const sql of ["CREATE TABLE v (n)", "SELECT 1", "SAVEPOINT s", large]) {
      assert.strictEqual(yield* access.commit(command(request(sql))), late)
    }
    assert.strictEqual(yield* access.commit(command(request("DELETE FROM t"), request("DELETE FROM u"))), late)
    assert.strictEqual(counts.tried, 1)
    // Callers that get their answers together come back together.
    carriedOut.closeUnsafe()
    const first = yield* Effect.forkChild(access.commit(command(request("SELECT 1"))), { startImmediately: true })
    const second = yield* Effect.forkChild(access.commit(insert()), { startImmediately: true })
    yield* carriedOut.open
    assert.deepStrictEqual([yield* Fiber.join(first), yield* Fiber.join(second)], [late, late])
    assert.strictEqual(counts.tried, 1)
    // SQLite finds out at the end of its transaction that there is no such row.
    one.run("CREATE TABLE d (n REFERENCES t(n) DEFERRABLE INITIALLY DEFERRED)")
    assert.strictEqual(yield* access.commit(command(request("INSERT INTO d VALUES (9)"))), late)
    assert.deepStrictEqual(counts, { tried: 2, asked: 9 })
  }))

it.effect("a transaction goes into the log with those whose statements are being tried", () =>
  Effect.gen(function*() {
    const call = here(new OneDatabase().database)
    const answering = Latch.makeUnsafe()
    let proposed = 0
    const propose = () => Effect.andThen(Effect.sync(() => proposed++), Effect.never)
    const raft = { read: () => Effect.void, propose, peers: Effect.succeed([]) }
    const readers: MemberAccess.Readers = { read: () => Effect.die("unused"), view: Effect.die("unused") }
    const slow: typeof call = (name, ...args) => Effect.andThen(answering.await, call(name, ...args))
    const access = MemberAccess.make(raft, slow, readers, { maxCommandBytes: 1000 })
    yield* Effect.forkChild(access.next(new Transaction(false), request("SELECT 1")), { startImmediately: true })
    yield* Effect.forkChild(access.commit(new Transaction(false)), { startImmediately: true })
    assert.strictEqual(proposed, 0)
    yield* answering.open
    yield* TestClock.adjust(0)
    assert.strictEqual(proposed, 1)
  }))

it.live("a caller can give up a write that the database still tries", () =>
  Effect.gen(function*() {
    const raft = { read: () => Effect.void, propose: () => Effect.never, peers: Effect.succeed([]) }
    const readers: MemberAccess.Readers = { read: () => Effect.die("unused"), view: Effect.die("unused") }
    const silent = () => Effect.callback<never>(() => {})
    const access = MemberAccess.make(raft, silent, readers, { maxCommandBytes: 1000 })
    assert.isTrue(Option.isNone(yield* Effect.timeoutOption(access.commit(insert()), 10)))
  }))

it.effect("the caller hears that the answer is lost, if a snapshot has brought the command", () =>
  Effect.gen(function*() {
    const known = { known: true }
    for (
      const reply of [known, new Pending(Effect.succeed(known), 1), new Pending(Effect.die("the disk is full"), 1)]
    ) {
      const raft = { read: () => Effect.void, propose: () => Effect.succeed(reply), peers: Effect.succeed([]) }
      const readers: MemberAccess.Readers = { read: () => Effect.die("unused"), view: Effect.die("unused") }
      const access = MemberAccess.make(raft, here(new OneDatabase().database), readers, { maxCommandBytes: 1000 })
      assert.instanceOf(yield* Effect.flip(access.commit(insert())), Unknown)
    }
  }))
