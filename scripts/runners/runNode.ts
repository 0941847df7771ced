/** Runs Node.js as a child process. Its process group is killed on timeout, or when this process exits. */
import { spawn, type SpawnOptions } from "node:child_process"

/**
 * Returns the exit code, or "timeout" after `milliseconds`. The timeout is extended whenever the value of `progress`
 * has changed.
 */
export const runNode = async (
  args: ReadonlyArray<string>,
  options: Pick<SpawnOptions, "cwd" | "env" | "stdio">,
  milliseconds: number,
  progress: () => number = () => 0
): Promise<number | "timeout"> => {
  const child = spawn(process.execPath, args, { ...options, detached: true })
  const kill = () => void (child.pid !== undefined && child.exitCode === null && process.kill(-child.pid, "SIGKILL"))
  process.once("exit", kill)
  const end = await new Promise<number | "timeout">((resolve) => {
    let before = progress()
    const timer = setInterval(() => {
      const now = progress()
      if (now !== before) return void (before = now)
      clearInterval(timer)
      resolve("timeout")
      kill()
    }, milliseconds)
    child.once("exit", (code) => {
      clearInterval(timer)
      resolve(code ?? 1)
    })
  })
  process.off("exit", kill)
  return end
}
