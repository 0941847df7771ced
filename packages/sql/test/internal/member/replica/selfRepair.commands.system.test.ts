/** The commands that a member proposes by itself, alongside reservations and the statement timeout. */
import * as Sql from "@effect-raft/sql"
import { TestCluster } from "@effect-raft/testing"
import { afterEach, assert, it } from "@effect/vitest"
import { Deferred, Effect, Fiber } from "effect"
import { type Raft, Replicated } from "effect-raft"
import { SqlClient } from "effect/sql"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { vi } from "vitest"
import { temporaryDirectory } from "../../../../../../test/fixtures/temporaryDirectory.ts"
import { withPurpose } from "../../../../src/internal/client/connection/sqlClient.ts"
import { SelfRepair } from "../../../../src/internal/member/replica/selfRepair.ts"
import { SlowApply } from "../../../../src/internal/member/replica/slowApply.ts"
import { Database } from "../../../../src/internal/sqlite/database/database.ts"
import { decode } from "../../../../src/internal/statements/protocol/commandCodec.ts"
import { startMember } from "../../../singleMember.ts"

afterEach(() => void vi.restoreAllMocks())

const node = (options: Raft.Options) => Replicated.node([Sql.service({ file: ":memory:" })], options)
const run = (text: string) => SqlClient.SqlClient.use((sql) => sql.unsafe(text))
const increment = run("UPDATE counter SET n = n + 1")

it.effect("scans leave a reserved transaction open, and finish although a reservation is always queued", () => {
  const repairs = vi.spyOn(SelfRepair.prototype, "run").mock.contexts
  const rollbacks = [vi.spyOn(Database.prototype, "apply"), vi.spyOn(Database.prototype, "contents")]
  const count = () => rollbacks.reduce((sum, { mock }) => sum + mock.calls.length, 0)
  const counts: Array<number> = []
  const isCounting = Deferred.makeUnsafe<void>()
  const transaction = withPurpose(
    "interactive",
    Effect.gen(function*() {
      // A range that was ahead of this reservation may still be in flight.
      yield* Effect.andThen(increment, Effect.sleep(100))
      const before = count()
      yield* Deferred.succeed(isCounting, undefined)
      yield* Effect.delay(increment, 1000)
      counts.push(count() - before)
    })
  )
  return TestCluster.scenario(node, ({ leader, network }) =>
    Effect.gen(function*() {
      yield* leader.run(run(`CREATE TABLE counter AS SELECT 0 AS n; CREATE TABLE t AS
        WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 17) SELECT zeroblob(1 << 20) FROM n`))
      yield* network.change({ delay: [5, 5] })
      yield* Effect.replicateEffect(Effect.forkChild(Effect.forever(leader.run(transaction))), 2)
      yield* Effect.andThen(Deferred.await(isCounting), Effect.sleep(500))
      const [repair] = repairs
      assert(repair instanceof SelfRepair)
      const scan = yield* Effect.forkChild(Effect.isSuccess(repair.compare()))
      assert.isTrue(yield* Effect.timeout(Fiber.join(scan), 30_000))
      yield* Effect.sleep(1000)
      // Only the size check at the start of the scan does not wait.
      assert.deepStrictEqual(counts.filter((each) => each > 0), [1])
    }))
})

it.effect("the comparison of a small database does not wait for a reservation", () => {
  const repairs = vi.spyOn(SelfRepair.prototype, "run").mock.contexts
  const endless = withPurpose("interactive", Effect.forever(Effect.delay(increment, 500)))
  return TestCluster.scenario(node, ({ leader }) =>
    Effect.gen(function*() {
      yield* leader.run(run("CREATE TABLE counter AS SELECT 0 AS n"))
      yield* Effect.forkChild(leader.run(endless))
      yield* Effect.sleep(2000)
      const [repair] = repairs
      assert(repair instanceof SelfRepair)
      assert.isTrue(yield* Effect.timeout(Effect.isSuccess(repair.compare()), 1000))
    }))
})

it.live("the scan after an external write ignores the statement timeout", () =>
  Effect.gen(function*() {
    const isTimed = yield* Deferred.make<boolean>()
    const { extend } = SlowApply.prototype
    vi.spyOn(SlowApply.prototype, "extend").mockImplementation(function(this: SlowApply, propose, timeout, isOverdue) {
      return (bytes) => {
        const command = typeof bytes === "string" ? undefined : decode(bytes)
        const isScan = command !== undefined && "kind" in command && command.kind === "verifyRange"
        if (isScan) Deferred.doneUnsafe(isTimed, Effect.succeed(isOverdue !== undefined))
        return extend.call(this, propose, timeout, isOverdue)(bytes)
      }
    })
    const file = join(yield* temporaryDirectory, "n1.db")
    const sql = yield* startMember({ file }, { requestTimeout: 30_000 })
    yield* Effect.andThen(sql`CREATE TABLE t (n)`, sql`SELECT * FROM t`)
    const other = new DatabaseSync(file, { timeout: 5000 })
    other.exec("PRAGMA user_version = 0")
    other.close()
    yield* sql`INSERT INTO t VALUES (1)`
    assert.isFalse(yield* Deferred.await(isTimed))
  }).pipe(Effect.scoped))
