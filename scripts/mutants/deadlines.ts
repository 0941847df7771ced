/** Mutants of the rules for overdue deadlines. */
import type { Row } from "./Mutant.ts"

const test = "packages/raft/test/internal/observability/warnings/stuckDeadlines.programs.search.test.ts"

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
    name: "deadline-at-now-counts-as-stuck",
    file: "raft/nextDue.ts",
    find: "if (due > wake.deadline) return due",
    replace: "if (due > wake.deadline && due < now) return due",
    removes: "keeps the full pace after a call that moves the deadline to the present",
    test
  },
  {
    name: "endless-backlog-raises-no-alarm",
    file: "raft/stuckDeadlines.ts",
    find: "backlogMillis >= backlogPatience",
    replace: "false",
    removes: "raises the deadline alarm after five minutes without catching up",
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
