/** What a client gets of a member whose leader changes, and whose log needs longer than its database. */
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Latch, Option } from "effect"
import { NotLeader, Unknown } from "effect-raft/RaftError"
import { TestClock } from "effect/testing"
import { type Backend, Transaction } from "../src/internal/client/backend.ts"
import * as LocalBackend from "../src/internal/client/localBackend.ts"
import type { Command, Reply } from "../src/internal/protocol/statement.ts"
import { Pending } from "../src/internal/workers/applyPipeline.ts"
import { here } from "../src/internal/workers/calls.ts"
import { command, OneDatabase, request, told } from "./OneDatabase.ts"

/** Fails so often, because another node leads from then on. */
const accessTo = (failures: number) => {
  let left = failures
  const never = () => Effect.die(new Error("nothing is written here"))
  const raft = {
    read: () => Effect.suspend(() => left-- > 0 ? Effect.fail(new NotLeader({ leader: "n2" })) : Effect.void),
    propose: never,
    peers: Effect.succeed([])
  }
  const readers: LocalBackend.Readers = { read: () => Effect.succeed({ rows: [] }), view: never() }
  return LocalBackend.make(raft, never, readers, { maxCommandBytes: 1000 })
}

it.live("a question is asked again if another node leads by then", () =>
  Effect.gen(function*() {
    yield* accessTo(2).catchUp({})
    yield* accessTo(2).catchUp({ consistency: "lease" })
    // A state that is too old is older still a moment later.
    const error = yield* Effect.flip(accessTo(2).catchUp({ consistency: "stale", maxAge: 100 }))
    assert.deepStrictEqual(error, new NotLeader({ leader: "n2" }))
  }))

/**
 * A member with three commands in its database. Its log takes the next ones behind these entries, and counts on from
 * there.
 */
const writing = (...afters: Array<number | undefined>) => {
  const one = new OneDatabase()
  one.run("CREATE TABLE t (n UNIQUE)", "INSERT INTO t VALUES (1)", "CREATE TABLE u (n)")
  /** What the database was asked, what the log was given, and how often a caller has waited for the database. */
  const events: Array<string> = []
  const call = here(one.database)
  const committed = Latch.makeUnsafe(true)
  const late: Reply = { answers: [{ rows: [{ n: "as the log has it" }] }] }
  let newest = 3
  const pending = () => {
    const after = afters.length > 0 ? afters.shift() : newest
    newest = (after ?? newest) + 1
    return new Pending(Effect.sync(() => (events.push("wait"), late)), newest, after)
  }
  const raft = {
    read: () => Effect.sync(() => events.push("read")),
    propose: () => Effect.suspend(() => (events.push("log"), Effect.map(committed.await, pending))),
    peers: Effect.succeed([])
  }
  const readers: LocalBackend.Readers = {
    getReady: () => events.push("get ready"),
    read: () => Effect.succeed({ rows: [] }),
    view: Effect.die("unused")
  }
  const listening: typeof call = (name, ...args) => (events.push(name), call(name, ...args))
  const access = LocalBackend.make(raft, listening, readers, { maxCommandBytes: 1000 })
  const together = (...commands: ReadonlyArray<Command>) =>
    Effect.forEach(commands, access.commit, { concurrency: "unbounded" })
  return { access, committed, events, late, one, together }
}

const insert = (n = 2) => command(request("INSERT INTO t VALUES (?) RETURNING n", n))
const inserted = (n: number): Reply => ({ answers: [{ rows: [{ n }] }] })

it.effect("the database gets ready while a caller waits for the node to catch up", () =>
  Effect.gen(function*() {
    const { access, events } = writing()
    yield* access.catchUp({})
    assert.deepStrictEqual(events, ["get ready", "read"])
  }))

it.effect("writes are rehearsed together before the log takes them, and their callers wait for nothing else", () =>
  Effect.gen(function*() {
    const { events, together } = writing()
    const [first, twice, third] = yield* together(insert(2), insert(2), insert(3))
    assert.deepStrictEqual([first, third], [inserted(2), inserted(3)])
    assert.strictEqual(twice !== undefined && "refusal" in twice && twice.refusal.errcode, 2067)
    assert.deepStrictEqual(events, ["rehearse", "log", "log", "log"])
  }))

it.effect("a lone transaction needs no rehearsal, and several do: one may lose by another", () =>
  Effect.gen(function*() {
    const counting = Effect.fnUntraced(function*({ next }: Backend) {
      const transaction = new Transaction(false)
      yield* next(transaction, request("INSERT INTO u SELECT count(*) FROM u RETURNING n"))
      return transaction
    })
    const lone = writing()
    assert.deepStrictEqual(yield* lone.together(yield* counting(lone.access)), [{ answers: [] }])
    assert.deepStrictEqual(lone.events, ["next", "log"])
    const { access, events, together } = writing()
    const replies = yield* together(yield* counting(access), yield* counting(access))
    assert.deepStrictEqual(replies.map(told), [[], "lost"])
    assert.deepStrictEqual(events, ["next", "next", "rehearse", "log", "log"])
  }))

it.effect("what was foretold does not count if another command came first, or may have", () =>
  Effect.gen(function*() {
    for (const after of [2, 4, undefined]) {
      const { late, together } = writing(after)
      assert.sameOrderedMembers(yield* together(insert(2), insert(3)), [late, late])
      const lone = writing(after)
      const transaction = new Transaction(false)
      yield* lone.access.next(transaction, request("INSERT INTO t VALUES (3)"))
      assert.strictEqual(yield* lone.access.commit(transaction), lone.late)
    }
  }))

it.effect("a change of the schema is not foretold, and no write while SQLite defers checks", () =>
  Effect.gen(function*() {
    const changing = writing()
    assert.strictEqual(yield* changing.access.commit(command(request("CREATE TABLE v (n)"))), changing.late)
    // SQLite finds out at the end of its transaction that there is no such row.
    const { access, late, one } = writing(4)
    one.run("CREATE TABLE d (n REFERENCES t(n) DEFERRABLE INITIALLY DEFERRED)")
    assert.strictEqual(yield* access.commit(command(request("INSERT INTO d VALUES (9)"))), late)
    const lone = writing(4)
    lone.one.run("CREATE TABLE d (n REFERENCES t(n) DEFERRABLE INITIALLY DEFERRED)")
    const transaction = new Transaction(false)
    yield* lone.access.next(transaction, request("INSERT INTO d VALUES (9)"))
    assert.strictEqual(yield* lone.access.commit(transaction), lone.late)
  }))

it.effect("it counts up to the place where another command stands between", () =>
  Effect.gen(function*() {
    const { late, together } = writing(3, 4, 6)
    const replies = yield* together(insert(2), insert(3), insert(4), insert(5))
    assert.deepStrictEqual(replies, [inserted(2), inserted(3), late, late])
  }))

it.effect.each<[gone: number, afters: Array<number | undefined>]>([[0, []], [1, []], [1, [3, undefined]]])(
  "it does not count behind a command of the group whose caller has given up: %j",
  ([gone, afters]) =>
    Effect.gen(function*() {
      const { access, committed, late } = writing(...afters)
      committed.closeUnsafe()
      const start = (n: number) => Effect.forkChild(access.commit(insert(n)), { startImmediately: true })
      const fibers = yield* Effect.forEach([2, 3, 4], start)
      yield* TestClock.adjust(1)
      yield* Fiber.interruptAll(fibers.splice(gone, 1))
      yield* committed.open
      assert.deepStrictEqual(yield* Fiber.joinAll(fibers), [gone === 0 ? late : inserted(2), late])
    })
)

it.effect("nothing is rehearsed while another command is under way, nor a group that is too large", () =>
  Effect.gen(function*() {
    const { access, committed, events, late, together } = writing()
    committed.closeUnsafe()
    const first = yield* Effect.forkChild(access.commit(insert(2)), { startImmediately: true })
    yield* TestClock.adjust(1)
    const second = yield* Effect.forkChild(access.commit(insert(3)), { startImmediately: true })
    yield* TestClock.adjust(1)
    yield* committed.open
    assert.deepStrictEqual(yield* Fiber.joinAll([first, second]), [inserted(2), late])
    const large = command(request(`DELETE FROM t WHERE n = '${"x".repeat(500)}'`))
    yield* together(large, large)
    yield* together(large)
    assert.deepStrictEqual(events.filter((each) => each !== "wait").join(" "), "rehearse log log log log rehearse log")
  }))

it.effect("the caller gets the reply of the log if the rehearsal fails", () =>
  Effect.gen(function*() {
    const { access, late, one } = writing()
    one.database.close()
    assert.strictEqual(yield* access.commit(insert()), late)
  }))

it.effect("a transaction goes into the log with those whose statements are being tried", () =>
  Effect.gen(function*() {
    const call = here(new OneDatabase().database)
    const answering = Latch.makeUnsafe()
    let proposed = 0
    const propose = () => Effect.andThen(Effect.sync(() => proposed++), Effect.never)
    const raft = { read: () => Effect.void, propose, peers: Effect.succeed([]) }
    const readers: LocalBackend.Readers = { read: () => Effect.die("unused"), view: Effect.die("unused") }
    const slow: typeof call = (name, ...args) => Effect.andThen(answering.await, call(name, ...args))
    const access = LocalBackend.make(raft, slow, readers, { maxCommandBytes: 1000 })
    yield* Effect.forkChild(access.next(new Transaction(false), request("SELECT 1")), { startImmediately: true })
    yield* Effect.forkChild(access.commit(new Transaction(false)), { startImmediately: true })
    assert.strictEqual(proposed, 0)
    yield* answering.open
    for (let turn = 0; turn < 5; turn++) yield* Effect.yieldNow
    assert.strictEqual(proposed, 1)
  }))

it.live("a caller can give up a write that the database still tries", () =>
  Effect.gen(function*() {
    const raft = { read: () => Effect.void, propose: () => Effect.never, peers: Effect.succeed([]) }
    const readers: LocalBackend.Readers = { read: () => Effect.die("unused"), view: Effect.die("unused") }
    const silent = () => Effect.callback<never>(() => {})
    const access = LocalBackend.make(raft, silent, readers, { maxCommandBytes: 1000 })
    assert.isTrue(Option.isNone(yield* Effect.timeoutOption(access.commit(insert()), 10)))
  }))

it.effect("the caller hears that the answer is lost, if a snapshot has brought the command", () =>
  Effect.gen(function*() {
    const known = { known: true }
    for (
      const reply of [
        known,
        new Pending(Effect.succeed(known), 2, 1),
        new Pending(Effect.die("the disk is full"), 2, 1)
      ]
    ) {
      const raft = { read: () => Effect.void, propose: () => Effect.succeed(reply), peers: Effect.succeed([]) }
      const readers: LocalBackend.Readers = { read: () => Effect.die("unused"), view: Effect.die("unused") }
      const access = LocalBackend.make(raft, here(new OneDatabase().database), readers, { maxCommandBytes: 1000 })
      assert.instanceOf(yield* Effect.flip(access.commit(insert())), Unknown)
    }
  }))
