/** Mutants of nodes with parts. */
import type { Row } from "./Mutant.ts"

export const parts: ReadonlyArray<Row> = [
  {
    name: "part-is-used-before-all-members-run-it",
    file: "raft/router.ts",
    find: "return this.isSettled || this.#enabled.includes(id) || this.isUsed(id)",
    replace: "return this.ids.includes(id)",
    removes: "delays the commands of a new state machine until all members run it",
    test: "packages/raft/test/internal/parts/partNode.upgrade.search.test.ts"
  },
  {
    name: "restart-restores-every-part",
    file: "raft/storedMachine.ts",
    find: "(yield* disk.position).index >= last",
    replace: "(yield* disk.position).index > last",
    removes: "skips the snapshot section of a part whose disk has its last command",
    test: "packages/raft/test/internal/parts/partSnapshots.test.ts"
  },
  {
    name: "snapshot-without-typed-state-keeps-it",
    file: "raft/restoreState.ts",
    find: "Effect.sync(reset)",
    replace: "Effect.void",
    removes: "resets the typed services if a snapshot has no state for them",
    test: "packages/raft/test/internal/parts/partSnapshots.recovery.test.ts"
  },
  {
    name: "snapshot-while-a-part-is-ahead",
    file: "raft/driverWiring.ts",
    find: "states?.isAhead(applier.applied) === true",
    replace: "states?.isAhead(Number.POSITIVE_INFINITY) === true",
    removes: "takes no snapshot while the disk of a part is ahead of the replay",
    test: "packages/raft/test/internal/parts/partSnapshots.test.ts"
  },
  {
    name: "abandoned-snapshot-is-not-released",
    file: "raft/saveAndRestore.ts",
    find: "Effect.ensuring(written, release)",
    replace: "Effect.tap(written, release)",
    removes: "releases the snapshots of the parts when a snapshot fails",
    test: "packages/raft/test/internal/parts/partSnapshots.test.ts"
  },
  {
    name: "keepalive-ends-a-section",
    file: "raft/SnapshotSections.ts",
    find: "size === 0 ? chunks : ",
    replace: "",
    removes: "continues a snapshot section after an empty chunk",
    test: "packages/raft/test/internal/parts/partSnapshots.test.ts"
  },
  {
    name: "divergence-discards-every-part",
    file: "raft/storedMachine.ts",
    find: "find(id)?.markDiverged(isDeclared)",
    replace: "all.forEach((each) => id !== \"\" && each.markDiverged(isDeclared))",
    removes: "discards only the part that has diverged",
    test: "packages/raft/test/internal/checks/divergence/divergenceCheck.parts.test.ts"
  },
  {
    name: "part-with-a-backlog-becomes-leader",
    file: "raft/Successor.ts",
    find: "state.isLagging === true || ",
    replace: "",
    removes: "avoids a member whose part has a backlog as the next leader",
    test: "packages/raft/test/internal/parts/applyQueue.search.test.ts"
  },
  {
    name: "snapshot-confirms-a-part-of-another-term",
    file: "raft/storedMachine.ts",
    find: " && position.term === entry.term",
    replace: "",
    removes: "resets a part whose last command differs from that in the snapshot after a disaster recovery",
    test: "packages/raft/test/internal/parts/partSnapshots.test.ts"
  },
  {
    name: "rebuild-copies-a-disputed-state",
    file: "raft/rebuild.ts",
    find: " || check.isDisputedWithout(to)",
    replace: "",
    removes: "offers no snapshot for a rebuild while its state differs from a third member's",
    test: "packages/raft/test/internal/checks/repair/rebuild.parts.search.test.ts"
  },
  {
    name: "rebuild-precedes-an-older-snapshot",
    file: "raft/rebuild.ts",
    find: "    if (applier.isRestorePending()) return\n",
    replace: "",
    removes: "leaves the repair to a snapshot that the leader has already sent",
    test: "packages/raft/test/internal/checks/repair/rebuild.parts.search.test.ts"
  },
  {
    name: "idle-leader-keeps-a-suspect-snapshot",
    file: "raft/rebuild.ts",
    find: "      else requestEntry()\n",
    replace: "",
    removes: "appends an entry so that an idle leader can replace its snapshot after a rebuild",
    test: "packages/raft/test/internal/checks/repair/rebuild.parts.search.test.ts"
  },
  {
    name: "copy-outvotes-a-correct-state",
    file: "raft/stateHashes.ts",
    find: "!copies.has(id)",
    replace: "(copies.has(id) || id !== \"\")",
    removes: "does not count an unconfirmed copy toward the majority that outvotes a state",
    test: "packages/raft/test/internal/checks/repair/rebuild.safety.search.test.ts"
  },
  {
    name: "rebuild-trusts-an-old-hash",
    file: "raft/divergenceCheck.ts",
    find: "      this.context.hashes.forget(id, index)\n",
    replace: "",
    removes: "hashes its state again before another member copies its snapshot",
    test: "packages/raft/test/internal/checks/repair/rebuild.parts.search.test.ts"
  }
]
