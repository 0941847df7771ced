/** Mutants of a custom state machine with `disk`: each timed change takes effect exactly once across crashes. */
import type { Row } from "./Mutant.ts"

const search = "packages/raft/test/internal/disk/diskMachine.search.test.ts"
const scripted = "packages/raft/test/internal/disk/diskHistory.wake.test.ts"

export const machineDisks: ReadonlyArray<Row> = [
  {
    name: "restart-repeats-a-stored-wake",
    file: "raft/sessionStateMachine.ts",
    find: "if (storedTimers?.contains(position) === true) return undefined",
    replace: "",
    removes: "skips a `wake` that the disk already contains",
    test: search
  },
  {
    name: "wake-takes-the-position-of-its-entry",
    file: "raft/sessionStateMachine.ts",
    find: "index: entries.first - 0.5",
    replace: "index: entries.first",
    removes: "gives a `wake` a position before the command of the same entry",
    test: search
  },
  {
    name: "previous-entry-confirms-a-wake",
    file: "raft/diskHistory.ts",
    find: "index: Math.ceil(index)",
    replace: "index: Math.floor(index)",
    removes: "confirms a stored `wake` only by the entry that caused it",
    test: scripted
  }
]
