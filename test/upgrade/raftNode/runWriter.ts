/** Runs a program of this folder that writes data for an archive. */
import { spawnSync } from "node:child_process"
import { globSync, mkdirSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"

type Command = readonly [program: string, ...args: ReadonlyArray<string>]

/** Returns the program's output, and throws unless it ends as `expected`. An archive cannot hold its sockets. */
export const runWriter = (cwd: string, [program, ...args]: Command, expected: 0 | "SIGKILL"): string => {
  mkdirSync(cwd, { recursive: true })
  const { signal, status, stdout } = spawnSync(process.execPath, [join(import.meta.dirname, program), ...args], {
    cwd,
    encoding: "utf8",
    stdio: ["ignore", "pipe", "inherit"]
  })
  if ((signal ?? status) !== expected) throw new Error(`${program} ${args.join(" ")} ended with ${signal ?? status}`)
  for (const socket of globSync("*.sock", { cwd })) rmSync(join(cwd, socket))
  return stdout
}

type Runs = ReadonlyArray<ReadonlyArray<string>>

/**
 * Runs a program in each of these subfolders of the writer's target, once for each list of arguments, and with its
 * clock in the past. The last output is kept in `printed.json`.
 */
export const writeRuns = (program: string, folders: Readonly<Record<string, Runs>>): void => {
  const [target = ""] = process.argv.slice(2)
  for (const [name, runs] of Object.entries(folders)) {
    const folder = join(target, name)
    for (const args of runs) {
      const printed = runWriter(folder, [program, ...args, "past"], args.includes("killed") ? "SIGKILL" : 0)
      writeFileSync(join(folder, "printed.json"), printed)
    }
  }
}
