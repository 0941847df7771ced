/** Mutants of the rules for overdue deadlines. */
import type { Row } from "./Mutant.ts"

const test = "packages/raft/test/internal/observability/warnings/stuckDeadlines.search.test.ts"

export const deadlines: ReadonlyArray<Row> = [
  {
    name: "backlog-counts-as-stuck",
    file: "raft/dueHandlers.ts",
    find: " || hasConsumed(state, next)",
    replace: "",
    removes: "tells a backlog of rows with one deadline from a stuck deadline",
    test
  },
  {
    name: "deadline-alarm-stays",
    file: "raft/stuckDeadlines.ts",
    find: "alarms.resolve(\"deadline\", id)",
    replace: "",
    removes: "clears the deadline alarm when its cause ends",
    test
  },
  {
    name: "slow-timed-changes-never-yield",
    file: "raft/applier.ts",
    find: "(wake?.millis ?? 0) + elapsed",
    replace: "elapsed",
    removes: "yields between slow calls of onDue",
    test: "packages/raft/test/Raft/Raft.slowMachines.test.ts"
  }
]
