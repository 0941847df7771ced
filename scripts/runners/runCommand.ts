/** Runs a step of `pnpm test` as a child process. */
import { spawn } from "node:child_process"
import { constants, getPriority, setPriority } from "node:os"

/**
 * - `foreground`: the command prints as it runs.
 * - `buffered`: its output is printed when it exits, because other commands run concurrently.
 * - `background`: it is buffered, and it and its children have a low CPU priority.
 */
export type Mode = "foreground" | "buffered" | "background"

/** Returns whether the command succeeded. `variables` are added to the environment. */
export const runCommand = (
  command: string,
  args: ReadonlyArray<string>,
  mode: Mode,
  variables: NodeJS.ProcessEnv = {}
): Promise<boolean> =>
  new Promise((resolve) => {
    const colors = mode !== "foreground" && process.stdout.isTTY ? { FORCE_COLOR: "1" } : {}
    const child = spawn(command, args, {
      stdio: mode === "foreground" ? "inherit" : ["ignore", "pipe", "pipe"],
      env: { ...process.env, ...colors, ...variables },
      shell: process.platform === "win32"
    })
    if (mode === "background" && child.pid !== undefined) {
      // At the lowest priority, a worker on a busy machine could exceed Vitest's fixed timeout for its start.
      setPriority(child.pid, Math.max(getPriority(), constants.priority.PRIORITY_BELOW_NORMAL))
    }
    const chunks: Array<string> = []
    for (const output of [child.stdout, child.stderr]) {
      output?.setEncoding("utf8").on("data", (text: string) => chunks.push(text))
    }
    child.on("error", (error) => chunks.push(`${command} did not start: ${error.message}\n`))
    child.on("close", (code) => process.stdout.write(chunks.join(""), () => resolve(code === 0)))
  })
