/** Runs each entry point on a real Node 24. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { spawnSync } from "node:child_process"
import { readdirSync } from "node:fs"
import { join } from "node:path"
import { temporaryDirectory } from "../fixtures/temporaryDirectory.ts"
import * as Binaries from "./binaries.ts"

const { previous } = Binaries.nodeVersions

const refusal = `effect-raft needs Node 26.15 or later, but this is Node ${previous}. ` +
  "Upgrade Node, or use effect-raft 0.13.0 until you can"

const run = (program: string, ...args: ReadonlyArray<string>) =>
  spawnSync(Binaries.node(previous), [join(import.meta.dirname, program), ...args], { encoding: "utf8" })

it.live("a node, the clients and an import refuse to start, and write no file", () =>
  Effect.map(temporaryDirectory, (directory) => {
    const { stderr, stdout } = run("olderNodeProgram.ts", directory)
    const starts = ["node", "SQL node", "client", "SQL client", "operator", "import"]
    assert.deepStrictEqual(stdout.trim().split("\n"), starts.map((name) => `${name}: 78 ${refusal}`), stderr)
    assert.deepStrictEqual(readdirSync(directory), [])
  }))

it("the CLI refuses to start", () => {
  const { status, stderr } = run("../../packages/cli/src/main.ts", "--help")
  assert.deepStrictEqual({ status, stderr }, { status: 1, stderr: `${refusal}\n` })
})

it("a browser with the same V8 reads plain keys, rejects escaped keys, and runs no service", () => {
  const { stderr, stdout } = run("olderBrowserProgram.ts")
  const [plain, plainText, escaped, escapedText, service] = stdout.split("\n")
  assert.deepStrictEqual([plain, plainText], [`{"tag":1}`, String.raw`{"text":"a\nb","tag":1}`], stderr)
  for (const line of [escaped, escapedText]) assert.include(line, "may misread an escaped key")
  assert.include(service, "how JSON.parse reads escaped keys")
})
