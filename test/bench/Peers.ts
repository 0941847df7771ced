/**
 * Other Raft implementations for comparison. Each has a small harness, built on first use.
 *
 * Binaries are cached in `node_modules/.cache/bench`. A peer is skipped if its compiler or library is missing.
 */
import { spawnSync } from "node:child_process"
import { existsSync, mkdirSync, readdirSync, statSync } from "node:fs"
import { join } from "node:path"

const sources = join(import.meta.dirname, "peers")
const cache = join(import.meta.dirname, "../../node_modules/.cache/bench")
/** Cargo's output directory. The other compilers are pointed at it too. */
const programs = join(cache, "release")

/** The path of a peer's binary. */
export const programOf = (name: string): string => join(programs, name)

/** The build timeout, including downloads. */
const buildTimeout = 600_000

/** Builds with Debian's Go libraries, whose versions match its C libraries. */
const debianGo = ["env", "GO111MODULE=off", "GOPATH=/usr/share/gocode", "CGO_LDFLAGS_ALLOW=-Wl,-z,now", "go"] as const

/** The first of these files that a peer has selects its build command. */
const builders: Readonly<Record<string, (program: string) => readonly [string, ...ReadonlyArray<string>]>> = {
  "main.c": (program) => ["cc", "-std=gnu23", "-O2", "-o", program, "main.c", "-lraft", "-luv"],
  "relay.c": (program) => ["cc", "-std=gnu23", "-O2", "-o", program, "relay.c"],
  "go.mod": (program) => ["go", "build", "-o", program, "."],
  "main.go": (program) => [...debianGo, "build", "-tags", "libsqlite3", "-o", program, "."],
  "Cargo.toml": () => ["cargo", "build", "--release", "--locked", "--target-dir", cache]
}

const newest = (folder: string): number =>
  Math.max(...readdirSync(folder, { recursive: true }).map((file) => statSync(join(folder, String(file))).mtimeMs))

/** Builds a peer's binary unless it is up to date. Returns the reason if the build fails. */
export const build = (name: string): Promise<string | undefined> => {
  const folder = join(sources, name)
  const program = programOf(name)
  const isBuilt = existsSync(program) && statSync(program).mtimeMs > newest(folder)
  return Promise.resolve(isBuilt ? undefined : compile(folder, program))
}

const compile = (folder: string, program: string): string | undefined => {
  const [, builder] = Object.entries(builders).find(([file]) => existsSync(join(folder, file))) ?? []
  if (builder === undefined) return `no build file in ${folder}`
  mkdirSync(programs, { recursive: true })
  const [command, ...args] = builder(program)
  const { error, status, stderr } = spawnSync(command, args, { cwd: folder, encoding: "utf8", timeout: buildTimeout })
  if (error !== undefined) return `cannot run ${command}: ${error.message}`
  return status === 0 ? undefined : `the build failed: ${stderr.trim().split("\n").slice(-3).join(" ")}`
}
