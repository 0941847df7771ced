/** Starts and kills child processes that hold a storage open (`holder.ts`), and reads their output. */
import { Effect } from "effect"
import { type ChildProcess, spawn } from "node:child_process"
import { programOf } from "../../../test/fixtures/programs.ts"

interface Launch {
  /** A shell command to run before the process starts. */
  readonly shell?: string
  /** The user that the process switches to before it opens the storage. */
  readonly uid?: number | undefined
}

/** Starts a process that opens a storage at `path` and writes `count` entries. */
export const start = (
  storage: "FileStorage" | "SqliteStorage",
  path: string,
  count: number,
  { shell, uid }: Launch = {}
) =>
  Effect.acquireRelease(
    Effect.sync(() => {
      // The other user may be unable to read Node or the sources, for example under root's home directory.
      const command = [
        process.execPath,
        programOf("holder"),
        storage,
        path,
        `${count}`,
        `${uid ?? ""}`
      ]
      const [executable = "", ...rest] = shell === undefined
        ? command
        : ["sh", "-c", `${shell}; exec "$@"`, "sh", ...command]
      return spawn(executable, rest, { stdio: ["pipe", "pipe", "inherit"] })
    }),
    (child) => kill(child)
  )

export const kill = (child: ChildProcess) =>
  Effect.callback<void>((resume) => {
    if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) return resume(Effect.void)
    child.once("exit", () => resume(Effect.void))
    child.kill("SIGKILL")
  })

/** Waits until the process prints `line`, and returns all lines printed so far. */
export const waitForLine = (child: ChildProcess, line: string) =>
  Effect.callback<ReadonlyArray<string>>((resume) => {
    let printed = ""
    child.stdout?.on("data", (chunk) => {
      printed += chunk
      const lines = printed.split("\n").slice(0, -1)
      if (lines.includes(line)) resume(Effect.succeed(lines))
    })
    child.once("error", (cause) => resume(Effect.die(cause)))
    child.once(
      "exit",
      (code) => resume(Effect.die(new Error(`the process exited with ${code} after printing: ${printed}`)))
    )
  })

/** Returns the index of the last entry that the process reported as durable. */
export const lastDurable = (lines: ReadonlyArray<string>): number =>
  Math.max(0, ...lines.filter((line) => /^\d+$/.test(line)).map(Number))
