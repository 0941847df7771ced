/** A rehearsal blames the edited handler only. */
import type { Row } from "./Mutant.ts"

export const rehearsals: ReadonlyArray<Row> = [
  {
    name: "rehearsal-keeps-an-edited-result",
    file: "raft/servicePair.ts",
    find: "      this.next.set(diff.corrected)\n",
    replace: "",
    removes: "starts each rehearsed call from equal states",
    test: "packages/raft/test/shared/Rehearse.test.ts"
  }
]
