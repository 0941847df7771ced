/** Transactions over HTTP with lost, repeated and slow requests. */
import { assert, it } from "@effect/vitest"
import { Effect, Exit, Fiber, Latch, Scope } from "effect"
import { Busy, NotLeader } from "effect-raft/RaftError"
import type { SqlClient } from "effect/sql"
import * as Route from "../../../../src/internal/member/remote/route.ts"
import { Strength } from "../../../../src/internal/member/transactions/reservationQueue.ts"
import type { Backend } from "../../../../src/internal/statements/backend.ts"
import { responseCodec } from "../../../../src/internal/statements/protocol/messages.ts"
import { forbidden } from "../../../../src/internal/statements/protocol/rejections.ts"
import { forward, proxy } from "../../../proxy.ts"
import { clientOf, serve } from "../../../route.ts"
import { startMember } from "../../../singleMember.ts"

const setup = Effect.gen(function*() {
  const member = yield* startMember({ reservationLease: "10 minutes" }, { requestTimeout: 30_000 })
  yield* member`CREATE TABLE t (n)`
  return { member, url: yield* serve(member), rows: Effect.map(member`SELECT n FROM t`.values, (rows) => rows.flat()) }
})

/** Serves a member's route with some operations of its backend replaced. */
const serveWith = (sql: SqlClient.SqlClient, change: (backend: Backend) => Partial<Backend>) => {
  const member = Route.members.get(sql)!
  const alias = sql.withoutTransforms()
  Route.members.set(alias, { ...member, backend: { ...member.backend, ...change(member.backend) } })
  return serve(alias)
}

it.live.each([new NotLeader({ leader: undefined }), new Busy({ retryAfter: 10 })])(
  "a commit is in doubt if a proxy has repeated it and the repeat fails with $_tag",
  (error) =>
    Effect.gen(function*() {
      const { rows, url } = yield* setup
      const failure = responseCodec.encode({ _tag: "Failed", error }, [])
      const lossy = yield* proxy((body, tag) =>
        forward(url, body).then((bytes) => tag === "CommitOnce" ? failure : bytes)
      )
      const sql = yield* clientOf({ urls: [lossy], requestTimeout: "2 seconds" })
      const { isRetryable, message, reason } = yield* Effect.flip(sql`INSERT INTO t VALUES (1)`)
      assert.deepStrictEqual([reason._tag, isRetryable, yield* rows], ["ConnectionError", false, [1]])
      assert.notInclude(message, "nothing was written")
    }).pipe(Effect.scoped)
)

it.live.each([400, 404])(
  "a commit is in doubt if a proxy's repeat reaches a server that responds with %i",
  (status) =>
    Effect.gen(function*() {
      const { rows, url } = yield* setup
      const lossy = yield* proxy((body, tag) =>
        forward(url, body).then((bytes) => tag === "CommitOnce" ? status : bytes)
      )
      const sql = yield* clientOf({ urls: [lossy], requestTimeout: "2 seconds" })
      const { reason } = yield* Effect.flip(sql`INSERT INTO t VALUES (1)`)
      assert.deepStrictEqual([reason._tag, yield* rows], ["ConnectionError", [1]])
    }).pipe(Effect.scoped)
)

it.live("a commit is in doubt if a proxy's repeat misses the cache and the full request is rejected", () =>
  Effect.gen(function*() {
    const { rows, url } = yield* setup
    const denial = responseCodec.encode({ _tag: "Done", refusal: { errcode: forbidden, message: "revoked" } }, [])
    let commits = 0
    const repeating = yield* proxy(async (body, tag) => {
      if (tag !== "CommitOnce") return forward(url, body)
      return commits++ > 0 ? denial : forward(url, body).then(() => forward(url, body))
    })
    const sql = yield* clientOf({ urls: [repeating], requestTimeout: 30_000 })
    const { reason } = yield* Effect.flip(sql.withTransaction(sql`INSERT INTO t VALUES (1)`))
    assert.deepStrictEqual([reason._tag, yield* rows], ["ConnectionError", [1]])
  }).pipe(Effect.scoped))

it.live("a repeat that a member rejects before the log gets the first reply", () =>
  Effect.gen(function*() {
    const { member, rows, url } = yield* setup
    const rejecting = yield* serveWith(member, () => ({
      commit: () => Effect.succeed({ rejection: { errcode: 9, message: "timed out" } })
    }))
    const repeating = yield* proxy((body) => forward(url, body).then(() => forward(rejecting, body)))
    const sql = yield* clientOf({ urls: [repeating], requestTimeout: 30_000 })
    assert.deepStrictEqual(yield* sql`INSERT INTO t VALUES (1) RETURNING n`, [{ n: 1 }])
    assert.deepStrictEqual(yield* rows, [1])
  }).pipe(Effect.scoped))

it.live("a transaction does not commit if the rollback of a nested transaction was not delivered", () =>
  Effect.gen(function*() {
    const { rows, url } = yield* setup
    const flaky = yield* proxy(async (body) =>
      Buffer.from(body).includes("ROLLBACK TO") ? undefined : forward(url, body)
    )
    const sql = yield* clientOf({ urls: [flaky], requestTimeout: 1500 })
    const nested = sql.withTransaction(Effect.gen(function*() {
      yield* sql`INSERT INTO t VALUES ('half')`
      return yield* Effect.fail("undo")
    }))
    const error = yield* Effect.flip(sql.withTransaction(Effect.gen(function*() {
      assert.deepStrictEqual(yield* Effect.exit(nested), Exit.fail("undo"))
    })))
    assert.deepStrictEqual([error.reason._tag, yield* rows], ["LockTimeoutError", []])
  }).pipe(Effect.scoped))

it.live("a statement that is interrupted in flight is not part of its transaction", () =>
  Effect.gen(function*() {
    const { rows, url } = yield* setup
    const executed = Latch.makeUnsafe()
    const stalling = yield* proxy(async (body) => {
      const bytes = await forward(url, body)
      if (!Buffer.from(body).includes("abandoned")) return bytes
      executed.openUnsafe()
      return new Promise(() => {})
    })
    const sql = yield* clientOf({ urls: [stalling], requestTimeout: 30_000 })
    yield* sql.withTransaction(Effect.gen(function*() {
      yield* sql`INSERT INTO t VALUES (1)`
      yield* Effect.raceFirst(sql`INSERT INTO t VALUES ('abandoned')`, executed.await)
      yield* sql`INSERT INTO t SELECT count(*) + 1 FROM t`
    }))
    assert.deepStrictEqual(yield* rows, [1, 2])
  }).pipe(Effect.scoped))

it.live("a write may take longer than requestTimeout, and is sent once", () =>
  Effect.gen(function*() {
    const { member, rows } = yield* setup
    let commits = 0
    const url = yield* serveWith(member, ({ commit }) => ({
      commit: (command) => Effect.delay(commit(command), ++commits * 3000)
    }))
    yield* (yield* clientOf({ urls: [url], requestTimeout: 1500 }))`INSERT INTO t VALUES (1)`
    assert.deepStrictEqual([commits, yield* rows], [1, [1]])
  }).pipe(Effect.scoped))

it.live("a slow query outlasts requestTimeout on one member, and is interrupted when its client disconnects", () =>
  Effect.gen(function*() {
    const { member } = yield* setup
    let reads = 0
    const interrupted = Latch.makeUnsafe()
    const endless = Effect.onInterrupt(Effect.andThen(Effect.sync(() => reads++), Effect.never), () => interrupted.open)
    const urls = yield* Effect.replicateEffect(
      Effect.suspend(() => serveWith(member, () => ({ read: () => endless }))),
      3
    )
    const sql = yield* clientOf({ urls, requestTimeout: 3000 })
    const error = yield* Effect.flip(Effect.timeout(sql`SELECT 1`, 4000))
    yield* interrupted.await
    assert.deepStrictEqual([error._tag, reads], ["TimeoutError", 1])
  }).pipe(Effect.scoped))

it.live.each(["commits", "is interrupted"])(
  "a starving transaction gets a reservation, and releases it when it %s",
  (end) =>
    Effect.gen(function*() {
      const { member, rows } = yield* setup
      // On a slow machine, the time of its replays reserves a transaction before its third conflict.
      let isReserved = false
      const url = yield* serveWith(member, (backend) => ({
        execute: (transaction, request) =>
          Effect.onExit(
            backend.execute(transaction, request),
            () => Effect.sync(() => void (isReserved = transaction.strength >= Strength.exclusive))
          )
      }))
      const sql = yield* clientOf({ urls: [url], requestTimeout: 30_000 })
      const writers: Array<Fiber.Fiber<unknown, unknown>> = []
      const scope = yield* Effect.scope
      const exit = yield* Effect.exit(sql.withTransaction(Effect.gen(function*() {
        yield* sql`SELECT count(*) FROM t`
        const writer = yield* Effect.forkIn(member`INSERT INTO t VALUES ('other')`, scope)
        assert.isAtMost(writers.push(writer), 4)
        if (!isReserved) yield* Fiber.await(writer)
        else yield* end === "commits" ? Effect.sleep(100) : Effect.interrupt
        yield* sql`INSERT INTO t VALUES ('own')`
      })))
      yield* Fiber.joinAll(writers)
      assert.strictEqual(Exit.isSuccess(exit), end === "commits")
      assert.isTrue(isReserved)
      assert.deepStrictEqual(yield* rows, [
        ...writers.slice(1).map(() => "other"),
        ...end === "commits" ? ["own"] : [],
        "other"
      ])
    }).pipe(Effect.scoped)
)

it.live("a transaction is validated on a member whose log has lost the entries that it has read", () =>
  Effect.gen(function*() {
    // `after` stands for the same cluster after a disaster recovery or the restore of a backup.
    const [before, after] = [yield* startMember(), yield* startMember()]
    for (const sql of [before, after]) yield* sql`CREATE TABLE account AS SELECT 0 AS balance`
    for (let count = 0; count < 5; count++) yield* before`UPDATE account SET balance = balance + 100`
    const scope = yield* Scope.fork(yield* Effect.scope)
    const sql = yield* clientOf({ urls: [yield* Scope.provide(serve(before), scope), yield* serve(after)] })
    const recover = yield* Effect.cached(
      Effect.andThen(Scope.close(scope, Exit.void), after`UPDATE account SET balance = balance + 7`)
    )
    yield* sql.withTransaction(Effect.gen(function*() {
      const [account] = yield* sql<{ balance: number }>`SELECT balance FROM account`
      yield* sql`UPDATE account SET balance = ${account!.balance + 1}`
      yield* recover
    }))
    assert.deepStrictEqual(yield* after`SELECT balance FROM account`.values, [[8]])
  }).pipe(Effect.scoped))

it.live("a commit is in doubt if a proxy's repeat misses the cache and the full request is too large to send", () =>
  Effect.gen(function*() {
    const member = yield* startMember({}, { maxCommandBytes: 20 * 2 ** 20, requestTimeout: 30_000 })
    yield* member`CREATE TABLE t (n)`
    const url = yield* serve(member)
    const repeating = yield* proxy((body, tag) =>
      forward(url, body).then((bytes) => tag === "CommitOnce" ? forward(url, body) : bytes)
    )
    const sql = yield* clientOf({ urls: [repeating], requestTimeout: 30_000 })
    const insert = sql`INSERT INTO t VALUES (length(${new Uint8Array(8 * 2 ** 20)}))`
    const { reason } = yield* Effect.flip(sql.withTransaction(Effect.andThen(insert, insert)))
    assert.deepStrictEqual([reason._tag, (yield* member`SELECT n FROM t`).length], ["ConnectionError", 2])
  }).pipe(Effect.scoped))
