/** Mutants of a state on disk: it has the history of the log, and each change takes effect once across crashes. */
import type { Row } from "./Mutant.ts"

const search = "packages/raft/test/internal/disk/diskMachine.search.test.ts"
const scripted = "packages/raft/test/internal/disk/diskHistory.wake.test.ts"
const safeguards = "packages/raft/test/internal/disk/storedMachine.test.ts"
const restarts = "packages/raft/test/internal/disk/diskMachine.test.ts"

export const machineDisks: ReadonlyArray<Row> = [
  {
    name: "restart-repeats-a-stored-wake",
    file: "raft/sessionStateMachine.ts",
    find: "if (storedTimers?.contains(position) === true) return void storedTimers.markSkipped()",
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
  },
  {
    name: "disk-is-kept-although-it-lacks-the-last-wake",
    file: "raft/storedMachine.ts",
    find: ".index >= last",
    replace: ".index >= Math.floor(last)",
    removes: "restores a snapshot whose last `wake` the disk lacks",
    test: safeguards
  },
  {
    name: "disk-is-kept-for-an-unknown-last-command",
    file: "raft/storedMachine.ts",
    find: " || isUnknown(entry)",
    replace: "",
    removes: "restores a snapshot that does not know its last command",
    test: safeguards
  },
  {
    name: "diverged-disk-is-kept",
    file: "raft/storedMachine.ts",
    find: " && this.#trust === \"Trusted\" &&",
    replace: " &&",
    removes: "restores a snapshot over a diverged disk that is ahead of it",
    test: safeguards
  },
  {
    name: "unconfirmed-disk-is-called",
    file: "raft/storedMachine.ts",
    find: "rules[_tag].waits ? this.#mayCall.whenOpen(checked) : checked",
    replace: "checked",
    removes: "holds calls until the log has confirmed a disk that is ahead of it",
    test: safeguards
  },
  {
    name: "disk-with-a-lost-command-is-kept",
    file: "raft/storedMachine.ts",
    find: "found === \"Lost\" ? reset : Effect.void",
    replace: "Effect.succeed([found, reset])",
    removes: "resets a disk whose last command the log has lost",
    test: safeguards
  },
  {
    name: "skipped-commands-are-forgotten",
    file: "raft/storedMachine.ts",
    find: "if (known !== 0 && commands.length > 0) this.markSkipped()",
    replace: "",
    removes: "stops using a reset disk that had skipped commands",
    test: safeguards
  },
  {
    name: "skipped-snapshot-is-forgotten",
    file: "raft/storedMachine.ts",
    find: "this.#stored.index) this.markSkipped()",
    replace: "this.#stored.index) void 0",
    removes: "stops using a reset disk that had skipped a snapshot",
    test: safeguards
  },
  {
    name: "restore-keeps-dropped-commands",
    file: "raft/storedMachine.ts",
    find: "yield* this.#resetIfDropped(known)",
    replace: "",
    removes: "resets a disk with dropped commands before it restores a snapshot",
    test: safeguards
  },
  {
    name: "empty-restore-keeps-dropped-commands",
    file: "raft/storedMachine.ts",
    find: "this.#resetIfDropped(undefined)",
    replace: "Effect.void",
    removes: "resets a disk if a disaster recovery has dropped all its commands",
    test: safeguards
  },
  {
    name: "part-in-memory-keeps-dropped-commands",
    file: "raft/storedMachine.ts",
    find: "disk === undefined && this.last > 0",
    replace: "false",
    removes: "stops a part without a disk if a disaster recovery has dropped all its commands",
    test: safeguards
  },
  {
    name: "compaction-confirms-a-disk-of-another-epoch",
    file: "raft/diskHistory.ts",
    find: " && epochOf(position.term) === epochOf(log.boundary.term)",
    replace: "",
    removes: "doubts a disk from before a disaster recovery, even if the log has compacted its index",
    test: safeguards
  },
  {
    name: "snapshot-commits-a-command-of-another-epoch",
    file: "raft/diskHistory.ts",
    find: "epochOf(last.term) === epochOf(position.term) ? \"Committed\" : \"Compacted\"",
    replace: "\"Committed\"",
    removes: "doubts a command that a snapshot from after a disaster recovery covers",
    test: safeguards
  },
  {
    name: "disk-stays-presumed-after-a-recovery",
    file: "raft/diskHistory.ts",
    find: " && epochOf(term) === epochOf(lastTerm)",
    replace: "",
    removes: "holds calls after a disaster recovery until the last command on the disk is decided",
    test: safeguards
  },
  {
    name: "disk-ignores-a-committed-rival",
    file: "raft/diskHistory.ts",
    find: "if (ofRival === \"Committed\") return \"Lost\"",
    replace: "",
    removes: "resets a disk once an entry of a later term has committed before its last command",
    test: safeguards
  },
  {
    name: "dropped-command-matches-by-index",
    file: "raft/diskHistory.ts",
    find: " || position.index === entry.last && position.term !== entry.term",
    replace: "",
    removes: "resets a disk whose last command has the index of the snapshot's, but another term",
    test: safeguards
  },
  {
    name: "lost-position-is-accepted",
    file: "raft/positionCheck.ts",
    find: "found.index === given.index",
    replace: "true",
    removes: "stops a node whose state machine has not stored its position",
    test: restarts
  },
  {
    name: "sole-node-waits-for-a-lost-entry",
    file: "raft/diskHistory.ts",
    find: "position.index > log.last && isSoleVoter(Log.membership(log), id)",
    replace: "false",
    removes: "resets a disk that is ahead of the log of a sole node",
    test: restarts
  },
  {
    name: "rebuilt-disk-is-kept-behind-its-snapshot",
    file: "raft/diskMachine.ts",
    find: "index < upTo ? reset : Effect.void",
    replace: "Effect.succeed([index, reset])",
    removes: "resets a disk that looks older than the snapshot that it has restored",
    test: "packages/raft/test/internal/disk/diskMachine.rebuild.test.ts"
  },
  {
    name: "skipped-wake-is-forgotten",
    file: "raft/sessionStateMachine.ts",
    find: "void storedTimers.markSkipped()",
    replace: "undefined",
    removes: "stops using a reset disk that had skipped a `wake`",
    test: "packages/raft/test/internal/commands/apply/sessionStateMachine.test.ts"
  }
]
