import { assert, it } from "@effect/vitest"
import { collectGarbage } from "../../raft/test/collectGarbage.ts"
import { WarnOnce } from "../src/internal/determinism/warnOnce.ts"

it("a warning shows the beginning of a text, and texts that begin alike are named once", () => {
  const named = new WarnOnce()
  const beginning = "x".repeat(300)
  assert.strictEqual(named.name(`\n  ${beginning} one`), beginning)
  assert.isFalse(named.isNew(`${beginning} another`))
  assert.isTrue(named.isNew("y"))
})

it("no more than 1,000 texts are named", () => {
  const named = new WarnOnce()
  for (let number = 1; number < 1000; number++) named.name(`SELECT ${number}`)
  assert.isTrue(named.isNew("SELECT 0"))
  named.name("SELECT 1000")
  assert.isFalse(named.isNew("SELECT 0"))
})

it("the rest of a large text is not kept", () => {
  const named = new WarnOnce()
  const heap = () => (collectGarbage(), process.memoryUsage().heapUsed)
  const before = heap()
  for (let number = 0; number < 100; number++) named.name(`${number}`.padEnd(1_000_000, "x"))
  assert.isBelow(heap() - before, 20_000_000)
  assert.isFalse(named.isNew("7".padEnd(300, "x")))
})
