/** Mutants of `effect-raft erase`: it reports success only if the data is gone, and deletes nothing unasked. */
import type { Row } from "./Mutant.ts"

const cli = "packages/cli/test/internal/backup/erase.test.ts"
const node = "packages/raft/test/internal/lifecycle/erasure.test.ts"
const storage = "packages/storage/test/internal/erasure.system.test.ts"

export const erasure: ReadonlyArray<Row> = [
  {
    name: "erase-needs-no-flag-for-a-young-archive",
    file: "storage/erasure.ts",
    find: "isArchiving || archived.length > 0",
    replace: "isArchiving && archived.length > 0",
    removes: "reports an archive that is empty, or no longer grows",
    test: storage
  },
  {
    name: "erase-keeps-the-archive",
    file: "storage/erasure.ts",
    find: "file.index < index",
    replace: "file.last < index",
    removes: "deletes an archived file that has both erased and later entries",
    test: storage
  },
  {
    name: "purge-ignores-a-checkpoint-in-use",
    file: "raft/erasure.ts",
    find: "if (needsCheckpoint)",
    replace: "if (false)",
    removes: "fails an erasure that leaves an old checkpoint",
    test: node
  },
  {
    name: "erase-omits-the-state",
    file: "raft/erasure.ts",
    find: "[...copies, ...remaining]",
    replace: "remaining",
    removes: "lists the files of a state machine or a part after an erasure",
    test: node
  },
  {
    name: "erase-ignores-a-new-member",
    file: "cli/erasure.ts",
    find: "if (joined !== undefined)",
    replace: "if (joined !== undefined && members.length === 0)",
    removes: "fails an erasure if a member joins meanwhile",
    test: cli
  },
  {
    name: "erase-ignores-a-lagging-member",
    file: "cli/erasure.ts",
    find: "yield* checkAll(ids, (id) => untilApplied(cluster, id, index))",
    replace: "",
    removes: "waits for every member before an erasure changes anything",
    test: cli
  }
]
