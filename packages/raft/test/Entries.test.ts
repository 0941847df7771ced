import { assert, it } from "@effect/vitest"
import * as Entries from "effect-raft/Entries"

/** Three one-byte entries, starting at index 5. */
const valid = {
  first: 5,
  runs: [{ start: 5, term: 1 }, { start: 7, term: 3 }],
  bytes: Uint8Array.of(0, 0, 0),
  ends: [1, 2, 3]
}

it("entries with consistent fields are well-formed", () => {
  assert.isTrue(Entries.isWellFormed(valid))
  assert.isTrue(Entries.isWellFormed({ first: 5, runs: [], bytes: new Uint8Array(0), ends: [] }))
})

it.each([
  ["an entry is empty", { ends: [1, 1, 3] }],
  ["there are bytes after the last entry", { ends: [1, 2] }],
  ["the first entry has no term", { runs: [{ start: 6, term: 1 }] }],
  ["no entry has a term", { runs: [] }],
  ["a term starts after the last entry", { runs: [{ start: 5, term: 1 }, { start: 8, term: 2 }] }],
  ["two terms start at the same entry", { runs: [{ start: 5, term: 1 }, { start: 5, term: 2 }] }],
  ["terms do not increase", { runs: [{ start: 5, term: 1 }, { start: 6, term: 2 }, { start: 7, term: 2 }] }]
])("entries are malformed if %s", (_, change) => {
  assert.isFalse(Entries.isWellFormed({ ...valid, ...change }))
})
