/** Runs a program of this folder that writes data for an archive. */
import { spawnSync } from "node:child_process"
import { globSync, mkdirSync, rmSync } from "node:fs"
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
