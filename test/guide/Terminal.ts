/** A bash session that keeps its variables, functions, directory and background jobs between commands. */
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import * as Child from "../fixtures/Child.ts"
import { eventually } from "../fixtures/eventually.ts"

const prompt = /\nexit code (\d+)\n$/

/** The session and its jobs are killed when the scope closes. */
export const make = Effect.fnUntraced(function*(options: { readonly cwd: string; readonly env: NodeJS.ProcessEnv }) {
  const bash = yield* Child.start("bash", [], { ...options, detached: true })
  bash.process.stdin.write("exec 2>&1\n")

  /** Runs a command that must succeed, and returns all that it has printed. */
  const run = Effect.fnUntraced(function*(command: string) {
    const { length } = bash.output()
    bash.process.stdin.write(`{ ${command}\n} < /dev/null; printf '\\nexit code %d\\n' $?\n`)
    const output = yield* eventually(`\`${command}\` has ended`, () => bash.output().slice(length), {
      until: (printed) => prompt.test(printed) || !bash.isRunning()
    })
    assert.strictEqual(prompt.exec(output)?.[1], "0", `${command}\n${output}`)
    return output.replace(prompt, "")
  })
  return { run }
})
