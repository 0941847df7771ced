/** A bash session that keeps its variables, functions, directory and background jobs between commands. */
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { spawn } from "node:child_process"
import { once } from "node:events"

const prompt = /\nexit code (\d+)\n$/

/** The session and its jobs are killed when the scope closes. */
export const make = Effect.fnUntraced(function*(options: { readonly cwd: string; readonly env: NodeJS.ProcessEnv }) {
  const bash = spawn("bash", [], { ...options, detached: true })
  const isRunning = () => bash.exitCode === null && bash.signalCode === null
  yield* Effect.addFinalizer(() =>
    Effect.promise(async () => {
      if (bash.pid === undefined || !isRunning()) return
      process.kill(-bash.pid, "SIGKILL")
      await once(bash, "exit")
    })
  )
  let output = ""
  for (const stream of [bash.stdout, bash.stderr]) stream.setEncoding("utf8").on("data", (text) => output += text)
  bash.stdin.write("exec 2>&1\n")

  /** Runs a command that must succeed, and returns all that it has printed. */
  const run = Effect.fnUntraced(function*(command: string) {
    output = ""
    bash.stdin.write(`{ ${command}\n} < /dev/null; printf '\\nexit code %d\\n' $?\n`)
    while (isRunning() && !prompt.test(output)) yield* Effect.sleep(20)
    assert.strictEqual(prompt.exec(output)?.[1], "0", `${command}\n${output}`)
    return output.replace(prompt, "")
  })
  return { run }
})
