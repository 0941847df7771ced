/** Breaks each assumption that SQL and the stores check. See `docs/internals/decisions/private-details.md`. */
import { describe, expect, it } from "@effect/vitest"
import { execFileSync } from "node:child_process"
import { join } from "node:path"

const run = (...args: ReadonlyArray<string>) =>
  JSON.parse(
    execFileSync(process.execPath, [join(import.meta.dirname, "changeProbe.ts"), ...args], { encoding: "utf8" })
  )

const about = (dependency: string, detail: string) =>
  expect.stringMatching(`this version of "${dependency}" has changed ${detail}.* use a tested version`)

describe.each([
  ["cache", [true, false, 0], { result: [true, false, 0], warnings: [about("effect", "the entries of Persistence")] }],
  ["queue", "1 min", { result: "1 min", warnings: [about("effect", "the table of PersistedQueue")] }],
  ["transaction", "committed", { refusal: about("effect", "the asynchronous context.* this transaction") }],
  ["database", [[1]], { refusal: about("node", "the errors of node:sqlite") }]
])("a %s", (feature, result, changed) => {
  it("works without a warning today", () => expect(run(feature)).toEqual({ result, warnings: [] }))

  it("has the same result or is refused, if its detail changes", () =>
    expect(run(feature, "changed")).toMatchObject(changed))
})
