/** The rules that keep a live holder's lease from expiring. */
import type { Row } from "./Mutant.ts"

const test = "packages/raft/test/Leases/Leases.test.ts"

export const leases: ReadonlyArray<Row> = [
  {
    name: "unconfirmed-leader-renews",
    file: "raft/leaderLoop.ts",
    find: "this.readRows(\"linearizable\")",
    replace: "this.readRows(\"stale\")",
    removes: "renews a lease only after a read index has confirmed the leader's term",
    test
  },
  {
    name: "deposed-leader-expires-a-lease",
    file: "raft/rows.ts",
    find: "term !== at.term || ",
    replace: "",
    removes: "applies an expiry only in the term that decided it",
    test
  },
  {
    name: "expiring-lease-is-renewed",
    file: "raft/lessor.ts",
    find: "if (lease.attempts > 0) return \"Ending\"",
    replace: "",
    removes: "confirms no renewal of a lease whose expiry may still be applied"
  }
]
