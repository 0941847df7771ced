/** Tests Bash completion for `effect-raft`. */
import * as NodeServices from "@effect/platform-node/NodeServices"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestConsole } from "effect/testing"
import { spawnSync } from "node:child_process"
import { mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { temporaryDirectory } from "../../../test/fixtures/temporaryDirectory.ts"
import * as Program from "../src/Program.ts"

/** Completes the last word, as Bash does with the completion script loaded. */
const complete = `COMP_WORDS=(effect-raft "$@"); COMP_CWORD=$#; COMP_LINE="effect-raft $*"; COMP_POINT=\${#COMP_LINE}
_effect_raft effect-raft "\${COMP_WORDS[-1]}" "\${COMP_WORDS[-2]}"; printf '%s\\n' "\${COMPREPLY[@]}"`

const hasBash = process.platform !== "win32" && spawnSync("bash", ["--version"]).error === undefined

describe.runIf(hasBash)("Bash completion", () => {
  it.effect("completes files and directories for path arguments", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      mkdirSync(join(directory, "node"))
      writeFileSync(join(directory, "nightly.backup"), "")
      assert.strictEqual(yield* Program.run(["--completions", "bash"]), 0)
      const script = (yield* TestConsole.logLines).join("\n")
      const after = (...words: ReadonlyArray<string>) => {
        const { stderr, stdout } = spawnSync("bash", ["-c", `${script}\n${complete}`, "bash", ...words], {
          cwd: directory,
          encoding: "utf8"
        })
        assert.strictEqual(stderr, "")
        return stdout.trim().split("\n").sort()
      }
      assert.deepStrictEqual(after("docto"), ["doctor"])
      const both = ["nightly.backup", "node"]
      const lines = [
        ["doctor"],
        ["unsafe-recover"],
        ["unsafe-recover", "other"],
        ["backup"],
        ["backup", "node"],
        ["restore"]
      ]
      for (const line of [...lines, ["restore", "nightly.backup"], ["status", "--settings"]]) {
        assert.deepStrictEqual(after(...line, "n"), both, line.join(" "))
      }
      assert.deepStrictEqual(after("doctor", `${directory}/no`), [`${directory}/node`])
    }).pipe(Effect.provide(NodeServices.layer)))
})
