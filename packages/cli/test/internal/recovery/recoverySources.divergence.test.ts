import type { Report } from "@effect-raft/storage/Inspection"
import { Membership } from "effect-raft/engine"
import { expect, it } from "vitest"
import * as RecoverySources from "../../../src/internal/recovery/recoverySources.ts"

const membership = Membership.make(["n1", "n2", "n3"].map((id) => ({ id, address: id })))

const report: Report = {
  directory: "data",
  owner: { cluster: "kv", node: "n1", incarnation: 1 },
  files: [],
  entries: { first: 1, last: 9, firstTerm: 1, lastTerm: 1 },
  hardState: { term: 1, votedFor: undefined },
  membership,
  snapshot: { index: 5, term: 1, size: 1, checksum: 1, membership },
  isSnapshotWhole: true,
  isUnfinished: false,
  stateFiles: ["app.db"],
  damage: []
}

const compacted = { first: 6, last: 9, firstTerm: 1, lastTerm: 1 }

it.each(
  [
    [{ suspectUpTo: 4 }, "log replay snapshot"],
    [{ suspectUpTo: 5 }, "replay log? snapshot?"],
    [{ isDiverged: true }, "replay log? snapshot?"],
    [{ isDiverged: true, entries: compacted }, "log? replay? snapshot?"]
  ] as const
)("ranks the sources that may have diverged last: %j", (stored, order) => {
  const sources = RecoverySources.of({ ...report, ...stored }, [])
  expect(sources.map(({ mayBeDiverged, name }) => mayBeDiverged ? `${name}?` : name).join(" ")).toBe(order)
})
