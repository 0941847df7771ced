/** Tests the generation and execution of removal mutants. */
import { assert, describe, it } from "@effect/vitest"
import { join } from "node:path"
import { parse } from "../checks/syntax.ts"
import { readDiff } from "../mutants/changed.ts"
import { removalsOf } from "../mutants/removals.ts"
import { search } from "../mutants/search.ts"
import { type Switches, withSwitches } from "../mutants/switches.ts"

const whatFails = (text: string): ReadonlyArray<string> => removalsOf(parse("a.ts", text)).map(({ what }) => what)

describe("removal mutants", () => {
  it("cover statements, guards and loops", () => {
    const text = `const run = (all: Array<number>) => {
      if (all.length === 0) return
      for (const each of all) use(each)
      all.pop()
    }`
    assert.deepStrictEqual(whatFails(text), [
      "without `if (all.length === 0) return`",
      "without `for (const each of all) use(each)`",
      "without `all.pop()`"
    ])
  })

  it("cover the operands of conditions, and ternaries", () => {
    assert.deepStrictEqual(whatFails("const f = () => (a || b) && c"), [
      "without the condition `(a || b)`",
      "without the condition `c`",
      "without the condition `a`",
      "without the condition `b`"
    ])
    assert.deepStrictEqual(whatFails("const f = () => isLate ? 1 : 2"), [
      "when `isLate` is always true",
      "when `isLate` is always false"
    ])
  })

  it("cover bounds, filters, overriding fields and Effect combinators", () => {
    assert.deepStrictEqual(whatFails("const f = () => Math.min(wait, longest)"), [
      "without the bound `longest`",
      "without the bound `wait`"
    ])
    assert.deepStrictEqual(whatFails("const f = () => all.filter(isOpen)"), [
      "without `.filter` in `all.filter(isOpen)`"
    ])
    assert.deepStrictEqual(whatFails("const f = () => ({ ...state, leader: undefined })"), [
      "without `leader: undefined`"
    ])
    assert.deepStrictEqual(whatFails("const f = () => Effect.ensuring(work, rest)"), [
      "without `Effect.ensuring` in `Effect.ensuring(work, rest)`"
    ])
  })

  it("skip type guards, logging and top-level code", () => {
    assert.deepStrictEqual(whatFails("const f = (a?: A) => a !== undefined && a.isOpen"), [
      "without the condition `a.isOpen`"
    ])
    assert.deepStrictEqual(whatFails(`const f = (a: A) => "size" in a && a.size > 3`), [
      "without the condition `a.size > 3`"
    ])
    assert.deepStrictEqual(whatFails("const f = function*() { yield* Effect.logDebug(text) }"), [])
    assert.deepStrictEqual(whatFails("const size = Math.max(1, 2)"), [])
  })

  it("skip lines that a comment exempts", () => {
    const text = `const f = () => {
      // Untested: it has no observable effect,
      // because the result is unused.
      first()
      second() // Optimization: it is cached.
      third()
    }`
    assert.deepStrictEqual(whatFails(text), ["without `third()`"])
  })
})

describe("a source with switches", () => {
  it("applies the active removal, and records the switches that are reached", async () => {
    const text = "export const f = (a, b) => { if (a > 9) return 9; return Math.max(a, b + 1) }"
    const module = parse("a.ts", text)
    const removals = removalsOf(module).map((removal, number) => ({ ...removal, number }))
    const source = withSwitches(module, removals)
    const { f } = await import(`data:text/javascript,${encodeURIComponent(source)}`)
    const switches: Switches = { removed: undefined, reached: new Set() }
    const without = (what: string, ...args: ReadonlyArray<number>): unknown => {
      switches.removed = removals.find((removal) => removal.what === what)?.number ?? assert.fail(what)
      return f(...args)
    }

    assert.strictEqual(f(1, 1), 2)
    Object.assign(globalThis, { removalSwitches: switches })
    try {
      assert.strictEqual(f(10, 1), 9)
      assert.deepStrictEqual([...switches.reached], [0])
      assert.strictEqual(without("without `if (a > 9) return 9;`", 10, 1), 10)
      assert.strictEqual(without("without the bound `a`", 5, 1), 2)
      assert.strictEqual(without("without the bound `b + 1`", 1, 1), 1)
      assert.strictEqual(without("without `+ 1` after `b`", 1, 1), 1)
    } finally {
      Reflect.deleteProperty(globalThis, "removalSwitches")
    }
  })
})

it("only the added lines of a diff count as changed", () => {
  const changed = readDiff(`diff --git a/x.ts b/x.ts
--- a/x.ts
+++ b/x.ts
@@ -3 +3,2 @@ const x
-old
+new
+newer
@@ -9,2 +11,0 @@
-gone
-gone
`)
  assert.deepStrictEqual([...changed.keys()], ["x.ts"])
  const touches = (first: number, last: number) => changed.get("x.ts")?.(first, last)
  assert.deepStrictEqual([touches(1, 2), touches(1, 3), touches(4, 9), touches(5, 11)], [false, true, true, false])
})

it("the search reports a mutant as killed if a test fails", async () => {
  const file = "packages/raft/src/internal/observability/warnings/unreachableMembers.ts"
  const wanted = ["when `!isLeader(state)` is always true"]

  const outcome = await search(join(import.meta.dirname, "../.."), [file], {
    isWanted: ({ what }) => wanted.includes(what),
    minutes: 5,
    seconds: 10,
    onProgress: () => {}
  })

  assert.deepStrictEqual(outcome, { killed: 1, untested: 0, survivors: [], timeouts: [] })
})
