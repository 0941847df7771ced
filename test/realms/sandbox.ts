/** Runs `sandboxCases.ts` under a test runner, in an application that has installed the packages. */
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { readFileSync } from "node:fs"
import { stripTypeScriptTypes } from "node:module"
import { join } from "node:path"
import { freePorts } from "../fixtures/freePorts.ts"
import * as Application from "../stacks/Application.ts"
import { cases } from "./sandboxCases.ts"

const files = {
  "cases.js": stripTypeScriptTypes(readFileSync(join(import.meta.dirname, "sandboxCases.ts"), "utf8")),
  "seal.js": stripTypeScriptTypes(readFileSync(join(import.meta.dirname, "../runtimes/sealProgram.ts"), "utf8")),
  "nodes.test.js": `import { cases } from "./cases.js"
    import * as Seal from "./seal.js"
    test("handlers are sealed", async () => expect(await Seal.run()).toBe(Seal.expected), 120_000)
    for (const [name, run] of Object.entries(cases)) test(name, run, 120_000)`
}

/** The runner must exit by itself, and pass every case. Jest and Vitest print the number in the same words. */
export const passesCases = Effect.fnUntraced(function*(directory: string, runner: string, ...args: Array<string>) {
  Application.write(directory, files)
  const [port] = yield* freePorts(1)
  const output = yield* Application.run(directory, [runner, ...args], { CLOSED_PORT: `${port}`, NO_COLOR: "1" })
  assert.match(output, new RegExp(`Tests:? +${Object.keys(cases).length + 1} passed`))
})
