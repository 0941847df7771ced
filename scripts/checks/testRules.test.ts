/** Tests the checks of `tidy` for test files. */
import { assert, describe, it } from "@effect/vitest"
import { existsSync } from "node:fs"
import { sampledSearches } from "../runners/tiers.ts"
import { tidy } from "../tidy.ts"

const violations = (files: Readonly<Record<string, string>>): ReadonlyArray<string> =>
  tidy(new Map(Object.entries(files))).map(({ file, line, message }) => `${file}:${line}: ${message.split(": ")[0]}`)

describe("a unit test", () => {
  it.each([
    ["it.live", `it.live.each(rows)("a", run)`],
    ["TestClock.withLive", "TestClock.withLive(wait)"],
    ["setTimeout", "setTimeout(resolve, 1)"],
    ["node:timers/promises", `import { setTimeout as sleep } from "node:timers/promises"`],
    ["node:child_process", `await import("node:child_process")`],
    ["node:net", `import { connect } from "node:net"`],
    ["@effect/platform-node/NodeHttpServer", `import * as Server from "@effect/platform-node/NodeHttpServer"`],
    ["ChildProcess", `import { ChildProcess } from "effect/process"`],
    ["TcpTransport.layer", "TcpTransport.layer(options)"],
    ["fetch", "fetch(url)"],
    ["a timeout", `it("a", run, 1000)`],
    ["a timeout", `it.effect.each(rows)("a", () => run, limit)`],
    ["a timeout", `describe("a", { timeout: 1000 }, run)`]
  ])("may not use %s, unlike a system test: %s", (what, text) => {
    assert.deepStrictEqual(violations({ "test/a.test.ts": text, "test/a.system.test.ts": text }), [
      `test/a.test.ts:1: ${what} is not allowed in a unit test`
    ])
  })

  it.each([
    `import type { Socket } from "node:net"`,
    `it.effect("a", () => call({ timeout: 1000 }))`,
    `it.prop("a", [values], () => true, { runs: 10 })`,
    `const program = "setTimeout(run, 1)"`
  ])("may contain %s", (text) => assert.deepStrictEqual(violations({ "test/a.test.ts": text }), []))

  it("is checked with the fixtures that it loads, but not with the sources", () => {
    assert.deepStrictEqual(
      violations({
        "packages/a/test/a.test.ts": `import "./first.ts"\nimport "../src/server.ts"`,
        "packages/a/test/first.ts": `export { serve } from "../../../test/second.ts"`,
        "test/second.ts": `import "../packages/a/test/first.ts"\nimport "node:http"`,
        "test/unused.ts": `import "node:http"`,
        "packages/a/src/server.ts": `import "node:http"`
      }),
      ["test/second.ts:2: node:http is not allowed in a fixture of the unit test packages/a/test/a.test.ts"]
    )
  })
})

it("each sampled search exists, and is checked like a unit test", () => {
  for (const file of sampledSearches) {
    assert.isTrue(existsSync(new URL(`../../${file}`, import.meta.url)), file)
    assert.include(violations({ [file]: `it.live("a", run)` }), `${file}:1: it.live is not allowed in a unit test`)
  }
})

it("a test's folder must exist in src", () => {
  const files = ["src/wal/segment.ts", "test/wal/segment.test.ts", "test/wa/segment.test.ts", "test/data/rows.ts"]
  assert.deepStrictEqual(violations(Object.fromEntries(files.map((file) => [`packages/a/${file}`, ""]))), [
    "packages/a/test/wa/segment.test.ts:1: packages/a/src/wa does not exist"
  ])
})

it("a test may be in a folder named after its module, or next to its fixture", () => {
  const allowed = ["src/Locks.ts", "test/Locks/Locks.test.ts", "test/data/rows.ts", "test/data/rows.test.ts"]
  const files = [...allowed, "test/data/Locks.test.ts"]
  assert.deepStrictEqual(violations(Object.fromEntries(files.map((file) => [`packages/a/${file}`, ""]))), [
    "packages/a/test/data/Locks.test.ts:1: packages/a/src/data does not exist"
  ])
})

describe("a test or fixture", () => {
  it.each([
    ["spawn", `import { spawn as start } from "node:child_process"`, "test/fixtures/Child.ts"],
    ["mkdtemp", `import { mkdtemp } from "node:fs/promises"`, "test/fixtures/temporaryDirectory.ts"],
    ["mkdtempSync", `import * as fs from "node:fs"\nfs.mkdtempSync(prefix)`, "test/fixtures/temporaryDirectory.ts"]
  ])("may not call %s, unlike the kit and the listed exceptions", (name, text, kit) => {
    const allowed = { [kit]: text, "test/bench/a.ts": text, "scripts/a.ts": text }
    assert.deepStrictEqual(violations({ "packages/a/test/Nodes.ts": text, ...allowed }), [
      `packages/a/test/Nodes.ts:1: ${name} bypasses the tests' kit`
    ])
  })
})
