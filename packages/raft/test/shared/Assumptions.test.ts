import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { type Assumption, holds, insist, UnsupportedDependency } from "effect-raft/shared/Assumptions"
import { teardown } from "../../src/internal/lifecycle/exitCodes.ts"

const assuming = (check: () => boolean): Assumption => ({ dependency: "effect", detail: "a field", check })

describe("an assumption", () => {
  it("is checked once, and does not hold if its check throws", () => {
    let checks = 0
    const assumption = assuming(() => assert.fail(`check ${++checks}`))

    assert.deepStrictEqual([holds(assumption), holds(assumption), checks], [false, false, 1])
  })

  it("is checked again after a stack overflow, which its caller may have caused", () => {
    let overflows = true
    const recurse = (): boolean => !overflows || !recurse()
    const assumption = assuming(recurse)
    assert.throws(() => holds(assumption), RangeError)
    overflows = false

    assert.isTrue(holds(assumption))
  })

  it("without a fallback ends the process with a code that prevents a restart", () => {
    const refuse = () => insist(assuming(() => false), "nothing starts")
    const codes: Array<number> = []
    teardown(Effect.runSyncExit(Effect.sync(refuse)), (code) => codes.push(code))

    assert.throws(refuse, UnsupportedDependency, /"effect" has changed a field, so nothing starts.*: 4\.1\.0 to /)
    assert.deepStrictEqual(codes, [78])
  })
})
