/** Starts and kills child processes that hold a storage open (`holder.ts`), and reads their output. */
import { Effect } from "effect"
import * as Child from "../../../test/fixtures/Child.ts"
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
) => {
  // The other user may be unable to read Node or the sources, for example under root's home directory.
  const args = [programOf("holder"), storage, path, `${count}`, `${uid ?? ""}`]
  return shell === undefined
    ? Child.start(process.execPath, args)
    : Child.start("sh", ["-c", `${shell}; exec "$@"`, "sh", process.execPath, ...args])
}

export const kill = (child: Child.Child) => child.stop("SIGKILL")

/**
 * Waits until the process prints `line`, and returns all lines printed so far. Unlike `awaitOutput`, it does not poll,
 * so a kill that follows it happens close to that write.
 */
export const waitForLine = (child: Child.Child, line: string) =>
  child.whileRunning(Effect.callback<ReadonlyArray<string>>((resume) => {
    const check = () => {
      const lines = child.stdout().split("\n").slice(0, -1)
      if (lines.includes(line)) resume(Effect.succeed(lines))
    }
    child.process.stdout.on("data", check)
    check()
  }))

/** Returns the index of the last entry that the process reported as durable. */
export const lastDurable = (lines: ReadonlyArray<string>): number =>
  Math.max(0, ...lines.filter((line) => /^\d+$/.test(line)).map(Number))
