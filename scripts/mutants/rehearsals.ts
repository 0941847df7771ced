/** A rehearsal blames the edited handler only. */
import type { Row } from "./Mutant.ts"

export const rehearsals: ReadonlyArray<Row> = [
  {
    name: "rehearsal-keeps-an-edited-result",
    file: "raft/servicePair.ts",
    find: "    this.next.set(diff.corrected)\n    return { difference, earlier: [] }",
    replace: "    return { difference, earlier: [] }",
    removes: "starts each rehearsed call from equal states",
    test: "packages/raft/test/shared/Rehearse.test.ts"
  },
  {
    name: "rehearsal-misses-colliding-keys",
    file: "raft/Table.ts",
    find: "  if (root.size < rows.length) Collisions.record(schema.ast, rows, root.size)\n",
    replace: "",
    removes: "reports the rows that a migration loses to colliding keys",
    test: "packages/raft/test/shared/Rehearse.data.test.ts"
  },
  {
    name: "rehearsal-hides-lost-rows",
    file: "raft/rowMatching.ts",
    find: "  for (const row of lost) yield [row, undefined]\n",
    replace: "",
    removes: "counts the rows that a new step discards",
    test: "packages/raft/test/shared/Rehearse.data.test.ts"
  },
  {
    name: "rehearsal-ignores-new-deadlines",
    file: "raft/lockstep.ts",
    find: " || (isComparable && isDue(next))",
    replace: "",
    removes: "compares a deadline that only the new version finds due",
    test: "packages/raft/test/shared/Rehearse.test.ts"
  },
  {
    name: "rehearsal-trusts-its-own-comparison",
    file: "raft/finalChecks.ts",
    find: "hashOf(deployed) === hashOf(replayed)",
    replace: "hashOf(deployed) === hashOf(deployed)",
    removes: "confirms the rehearsed state with the members' hash",
    test: "packages/raft/test/shared/Rehearse.hashes.test.ts"
  }
]
