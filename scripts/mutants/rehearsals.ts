/** A rehearsal blames the edited handler only, and it and the test kits predict what the seal does. */
import type { Row } from "./Mutant.ts"

export const rehearsals: ReadonlyArray<Row> = [
  {
    name: "rehearsal-keeps-an-edited-result",
    file: "raft/servicePair.ts",
    find: "    this.next.set(diff.corrected)\n    return { difference, earlier: [] }",
    replace: "    return { difference, earlier: [] }",
    removes: "starts each rehearsed call from equal states",
    test: "packages/raft/test/integration/Rehearse.test.ts"
  },
  {
    name: "rehearsal-misses-colliding-keys",
    file: "raft/Table.ts",
    find: "  if (root.size < rows.length) Collisions.record(schema.ast, rows, root.size)\n",
    replace: "",
    removes: "reports the rows that a migration loses to colliding keys",
    test: "packages/raft/test/integration/Rehearse.data.test.ts"
  },
  {
    name: "rehearsal-hides-lost-rows",
    file: "raft/rowMatching.ts",
    find: "  for (const row of lost) yield [row, undefined]\n",
    replace: "",
    removes: "counts the rows that a new step discards",
    test: "packages/raft/test/integration/Rehearse.data.test.ts"
  },
  {
    name: "rehearsal-ignores-new-deadlines",
    file: "raft/lockstep.ts",
    find: " || (isComparable && isDue(next))",
    replace: "",
    removes: "compares a deadline that only the new version finds due",
    test: "packages/raft/test/integration/Rehearse.test.ts"
  },
  {
    name: "rehearsal-trusts-its-own-comparison",
    file: "raft/finalChecks.ts",
    find: "hashOf(deployed) === hashOf(replayed)",
    replace: "hashOf(deployed) === hashOf(deployed)",
    removes: "confirms the rehearsed state with the members' hash",
    test: "packages/raft/test/integration/Rehearse.hashes.test.ts"
  },
  {
    name: "rehearsal-reads-the-real-clock",
    file: "packages/raft/src/internal/rehearsal/release.ts",
    find: "  entryClock.isAlwaysOn = true\n",
    replace: "",
    removes: "does not report a handler that reads the clock",
    test: "packages/raft/test/integration/Rehearse.handlers.test.ts"
  },
  {
    name: "rehearsal-misses-a-tightened-check",
    file: "raft/tightenedChecks.ts",
    find: "if (!next.isSealed) return undefined",
    replace: "return undefined",
    removes: "reports a check that is tightened in one deploy",
    test: "packages/raft/test/integration/Rehearse.sealed.test.ts"
  },
  {
    name: "rehearsal-unseals-a-new-on-due",
    file: "raft/newVersions.ts",
    find: "isSealed: constTrue",
    replace: "isSealed: () => false",
    removes: "checks the states of a new `onDue`",
    test: "packages/raft/test/integration/Rehearse.sealed.test.ts"
  },
  {
    name: "rehearsal-unseals-a-new-command",
    file: "raft/newVersions.ts",
    find: "const invalid = isSealed ? undefined : inChange(service, state, slot.state)?.reason",
    replace: "const invalid = undefined",
    removes: "checks the state of a new version on an entry from before the seal",
    test: "packages/raft/test/integration/Rehearse.sealed.test.ts"
  },
  {
    name: "test-kits-have-no-date",
    file: "raft/SealedHandlers.ts",
    find: "  hosted.typed.readTimeFrom(log)\n",
    replace: "",
    removes: "gives a tested handler a plausible date",
    test: "packages/testing/test/sealedHandlers.test.ts"
  },
  {
    name: "release-test-passes-a-mistake",
    file: "testing/editSearch.ts",
    find: "if (checked.failure.failure._tag !== \"Mistaken\") return steps",
    replace: "return steps",
    removes: "fails a release whose handler the seal would fail",
    test: "packages/testing/test/sealedHandlers.test.ts"
  },
  {
    name: "rehearsal-expires-no-lease",
    file: "raft/storedLeases.ts",
    find: "const maxLeases = 100",
    replace: "const maxLeases = 0",
    removes: "compares `onOutcome` on the stored leases",
    test: "packages/raft/test/integration/Rehearse.leases.test.ts"
  },
  {
    name: "release-test-expires-no-lease",
    file: "testing/guidedCommands.ts",
    find: "payload === undefined ? sample : sample.writer.write(sample.name, payload, 0)",
    replace: "sample",
    removes: "expires the leases that generated commands have granted",
    test: "packages/testing/test/ReleaseTest.leases.test.ts"
  }
]
