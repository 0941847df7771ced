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
    name: "erase-trusts-the-segments-of-an-earlier-process",
    file: "storage/writeAheadLog.ts",
    find: "start === undefined || start.term < upTo.term || start.index < upTo.index",
    replace: "start !== undefined && (start.term < upTo.term || start.index < upTo.index)",
    removes: "assumes that a log file from before a restart has erased entries"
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
    name: "erase-trusts-an-unconfirmed-leader",
    file: "cli/erasure.ts",
    find: "Snapshot.confirmedCommitIndex(cluster), () => undefined",
    replace: "Snapshot.confirmedCommitIndex(cluster), () => undefined).pipe(Effect.map((it) => it ?? 0)",
    removes: "erases only up to an index that a quorum has confirmed",
    test: cli
  },
  {
    name: "erase-ignores-a-lagging-member",
    file: "cli/erasure.ts",
    find: "untilApplied(cluster, id, index))",
    replace: "untilApplied(cluster, id, 0))",
    removes: "waits for every member before an erasure changes anything",
    test: cli
  },
  {
    name: "erase-ignores-an-old-log-file",
    file: "cli/erasure.ts",
    find: "if (holders.length === 0) return",
    replace: "if (holders.length >= 0) return",
    removes: "purges no member until all have compacted their logs",
    test: cli
  },
  {
    name: "erase-lists-only-earlier-copies",
    file: "cli/erasure.ts",
    find: "({ ...member, remaining })",
    replace: "member",
    removes: "lists the files that were set aside during an erasure",
    test: cli
  },
  {
    name: "erase-needs-no-flag",
    file: "cli/erase.ts",
    find: "!dryRun && !deletesArchive &&",
    replace: "false &&",
    removes: "deletes an archive only with `--delete-archive`",
    test: cli
  },
  {
    name: "dry-run-erases",
    file: "cli/erase.ts",
    find: "const done = dryRun",
    replace: "const done = false",
    removes: "changes nothing in the dry run of an erasure",
    test: cli
  },
  {
    name: "erase-accepts-a-machine-without-snapshots",
    file: "raft/erasure.ts",
    find: "!hasSnapshots(hosted.machine)",
    replace: "false",
    removes: "refuses to erase a log that cannot be compacted",
    test: cli
  },
  {
    name: "erase-keeps-stored-results",
    file: "sql/controlCommands.ts",
    find: "commits.dropReplies()",
    replace: "",
    removes: "erases the stored results of remote writes",
    test: "packages/sql/test/internal/sqlite/connection/commitTable.test.ts"
  },
  {
    name: "operator-writes-to-an-unfinalized-cluster",
    file: "sql/operatorClient.ts",
    find: "let needsCheck = mayWrite",
    replace: "let needsCheck = false",
    removes: "logs no SQL command that the release of a rollback cannot replay",
    test: "test/operations/erasure/erasure.compat.test.ts"
  },
  {
    name: "purge-accepts-an-uncompacted-log",
    file: "raft/erasure.ts",
    find: "if (holder !== undefined)",
    replace: "if (false)",
    removes: "purges a node only after its compaction",
    test: cli
  }
]
