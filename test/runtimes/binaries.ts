/** The executables of other runtimes and Node releases, which npx fetches and caches. */
import { execFileSync } from "node:child_process"
import { tmpdir } from "node:os"

/** Returns the path of the executable itself, because the npx wrapper does not forward all signals. */
const pathOf = (name: string, ...args: ReadonlyArray<string>): string =>
  execFileSync("npx", ["-y", name, ...args], { cwd: tmpdir(), encoding: "utf8", timeout: 500_000 }).trim()

/** A cluster is upgraded from `previous` or `earlier` to the required Node. Each release has another SQLite. */
export const nodeVersions = { previous: "24.21.0", earlier: "24.14.0", newest: "26.15.1" } as const

/** Release 0.13.0, the last that starts on Node 24. */
export const lastOnNode24 = "b69da1e"

const nodes = new Map<string, string>()

export const node = (version: string): string => {
  const path = nodes.get(version) ?? pathOf(`node@${version}`, "-p", "process.execPath")
  nodes.set(version, path)
  return path
}

export const bun = (): string => pathOf("bun@1.5.0", "-e", "console.log(process.execPath)")

export const deno = (): string => pathOf("deno@2.9.11", "eval", "console.log(Deno.execPath())")
