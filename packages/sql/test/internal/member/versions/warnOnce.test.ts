/** Deduplication of warnings, and its memory bounds. */
import { assert, it } from "@effect/vitest"
import { collectGarbage } from "../../../../../raft/test/fixtures/collectGarbage.ts"
import { WarnOnce } from "../../../../src/internal/member/versions/warnOnce.ts"

it("a warning shows a prefix, and statements with the same prefix are reported once", () => {
  const warned = new WarnOnce()
  const prefix = "x".repeat(300)
  assert.strictEqual(warned.record(`\n  ${prefix} one`), prefix)
  assert.isFalse(warned.isNew(`${prefix} another`))
  assert.isTrue(warned.isNew("y"))
})

it("at most 1,000 statements are reported", () => {
  const warned = new WarnOnce()
  for (let number = 1; number < 1000; number++) warned.record(`SELECT ${number}`)
  assert.isTrue(warned.isNew("SELECT 0"))
  warned.record("SELECT 1000")
  assert.isFalse(warned.isNew("SELECT 0"))
})

it("only the prefix of a large statement is retained", () => {
  const warned = new WarnOnce()
  const heap = () => (collectGarbage(), process.memoryUsage().heapUsed)
  const before = heap()
  for (let number = 0; number < 100; number++) warned.record(`${number}`.padEnd(1_000_000, "x"))
  assert.isBelow(heap() - before, 20_000_000)
  assert.isFalse(warned.isNew("7".padEnd(300, "x")))
})
