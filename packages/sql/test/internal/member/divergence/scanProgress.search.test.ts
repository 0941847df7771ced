import { assert, it, vi } from "@effect/vitest"
import { Effect } from "effect"
import { ScanProgress } from "../../../../src/internal/member/divergence/scanProgress.ts"
import { RowHash } from "../../../../src/internal/sqlite/hashes/rowHash.ts"
import { encodeV2, scanEnd } from "../../../../src/internal/statements/protocol/commandCodec.ts"
import { inVirtualTime, makeCluster } from "../versions/mixedCluster.ts"

const ids = ["n1", "n2", "n3"]

/** Upgrades a cluster, and changes its leader within table `b`. Returns the ranges that one member has hashed. */
const upgrade = Effect.fnUntraced(function*(meanwhile: string) {
  const { logged, node, start } = yield* makeCluster({ n1: 15, n2: 15, n3: 15 }, { delay: 20 })
  for (const name of ["a", "b", "c"]) {
    yield* node("n1").sql.unsafe(`CREATE TABLE ${name} AS
      WITH s(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s LIMIT 10) SELECT i FROM s`)
  }
  yield* Effect.sleep(1000)
  for (const id of ids) yield* node(id).stop
  const [ranges, { ofRange }] = [new Array<string>(), RowHash.prototype]
  using spy = vi.spyOn(RowHash.prototype, "ofRange")
  spy.mockImplementation(function(this: RowHash, range) {
    if (this === spy.mock.contexts[0]) ranges.push(`${range.table}${range.after.length > 0 ? ` ${range.after}` : ""}`)
    return ofRange.call(this, { ...range, maxBytes: 1 })
  })
  for (const id of ids) yield* start(id, 17)
  while (!ranges.includes("b")) yield* Effect.sleep(50)
  const { leader } = yield* node("n1").raft.status
  const next = ids.find((id) => id !== leader)!
  yield* node(leader!).sql.unsafe(meanwhile)
  yield* node(leader!).raft.transfer(next)
  while (logged(/all members run/).length === 0) yield* Effect.sleep(1000)
  return ranges
})

it.effect("a new leader continues the comparison after an upgrade, and omits no range", () =>
  inVirtualTime(Effect.gen(function*() {
    const ranges = yield* upgrade("INSERT INTO t VALUES (1, 1)")
    assert.deepStrictEqual(ranges.filter((each) => /^[abc]$/.test(each)), ["a", "b", "c"])
    assert.strictEqual(new Set(ranges.filter((each) => /^[abc] /.test(each))).size, 30)
    assert.isBelow(ranges.length, 40)
  })))

it.effect("a new leader scans a table that was renamed to precede the cursor", () =>
  inVirtualTime(Effect.map(upgrade("ALTER TABLE c RENAME TO aa"), (ranges) => assert.include(ranges, "aa"))))

it("progress does not outlast its purpose", () => {
  const progress = new ScanProgress()
  const payload = encodeV2({ ...scanEnd, table: "t", maxBytes: 1, id: progress.select("first").idOf([]) })
  progress.beforeApply([{ position: { term: 1, index: 1 }, payload }])
  const tables = ["first", "second", "first"].map((purpose) => progress.select(purpose).last?.table)
  assert.deepStrictEqual(tables, ["t", undefined, undefined])
})
