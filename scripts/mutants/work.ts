/** Queues, cron jobs and outboxes share one rule for failures. */
import type { Row } from "./Mutant.ts"

const test = "test/work/rule.search.test.ts"

export const work: ReadonlyArray<Row> = [
  {
    name: "restore-reuses-item-ids",
    file: "raft/idFloor.ts",
    find: `Number(agreed.find(isRecord)?.split(" ")[2] ?? 0)`,
    replace: "0",
    removes: "gives no new item of an outbox an ID from before a restore",
    test: "packages/raft/test/internal/capabilities/idFloor.test.ts"
  },
  {
    name: "retried-dead-letter-overtakes-a-run",
    file: "raft/queue.ts",
    find: "headId < id || isClaimed(head)",
    replace: "headId < id",
    removes: "runs one item of an outbox's group at a time",
    test: "packages/raft/test/Outbox/Outbox.rows.test.ts"
  },
  {
    name: "handler-stores-an-older-queue",
    file: "raft/guard.ts",
    find: "returned.lastId >= given.lastId",
    replace: "true",
    removes: "refuses a queue that would reuse IDs",
    test: "packages/raft/test/Outbox/Outbox.rows.test.ts"
  },
  {
    name: "suspects-run-together",
    file: "raft/isolation.ts",
    find: "this.turn === undefined || this.turn.until <= Monotonic.nowOf(this.clock)",
    replace: "true",
    removes: "repeats one suspect at a time in a process",
    test
  },
  {
    name: "shutdown-waits-for-no-work",
    file: "raft/shutdown.ts",
    find: "Effect.sleep(since + millis - now)",
    replace: "Effect.void",
    removes: "gives running work `shutdownTimeout` to finish",
    test
  },
  {
    name: "cron-death-is-not-counted",
    file: "raft/cronRun.ts",
    find: "run.unreleased + 1",
    replace: "run.unreleased",
    removes: "gives up an occurrence that keeps killing its process",
    test
  },
  {
    name: "renewal-of-a-lost-lock-succeeds",
    file: "sql/jobTable.ts",
    find: "rows.length > 0",
    replace: "true",
    removes: "interrupts a job whose lock has passed to another worker",
    test: "packages/sql/test/SqlQueue.test.ts"
  },
  {
    name: "stale-lock-settles-a-job",
    file: "sql/jobTable.ts",
    find: "AND acquired_by = ${lock}`)",
    replace: "`)",
    removes: "lets only the current holder of a job release, retry or fail it"
  },
  {
    name: "late-release-unlocks-the-next-run",
    file: "raft/cronState.ts",
    find: "{ name, token }",
    replace: "{ name, token: LockState.find(state.locks, name)?.token ?? token }",
    removes: "releases a cron claim only with its own token"
  },
  {
    name: "finished-occurrence-runs-again",
    file: "raft/cronState.ts",
    find: "at > last",
    replace: "at >= last",
    removes: "rejects a late claim of a finished occurrence"
  },
  {
    name: "claims-read-another-queues-rows",
    file: "sql/sharedWrite.ts",
    find: "statements.length * (claims.push(statements) - 1)",
    replace: "claims.push(statements) - 1",
    removes: "gives each queue of a shared write the rows of its own claim"
  }
]
