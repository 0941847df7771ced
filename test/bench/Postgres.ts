/** A temporary PostgreSQL server on loopback, with default settings and a new database. */
import { Effect } from "effect"
import { spawnSync } from "node:child_process"
import { chmodSync, existsSync, globSync, mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { delimiter, join } from "node:path"
import { freePorts } from "../freePorts.ts"
import * as Program from "./Program.ts"
import { untilListening } from "./Readiness.ts"

/** Debian does not put the server on the PATH. */
const folders = (): ReadonlyArray<string> => [
  ...(process.env["PATH"] ?? "").split(delimiter),
  ...globSync("/usr/lib/postgresql/*/bin").sort().reverse()
]

const programs = (): string | undefined =>
  folders().find((folder) => ["initdb", "postgres"].every((name) => existsSync(join(folder, name))))

export const unavailableReason = (): string | undefined =>
  programs() === undefined ? "`initdb` and `postgres` are not installed" : undefined

/** PostgreSQL does not run as root. */
const asUser = (program: string, args: ReadonlyArray<string>): Program.Command =>
  process.getuid?.() === 0
    ? { program: "setpriv", args: ["--reuid=nobody", "--regid=nogroup", "--clear-groups", program, ...args] }
    : { program, args }

const create = (folder: string, data: string): void => {
  const { args, program } = asUser(join(programs() ?? "", "initdb"), ["-D", data, "-U", "bench", "-A", "trust"])
  const { status, stderr } = spawnSync(program, args, { cwd: folder, encoding: "utf8" })
  if (status !== 0) throw new Error(`initdb failed: ${stderr}`)
}

/** Calls `body` with the database URL and the server's process ID. */
export const use = async <A>(body: (url: string, pid: number) => Promise<A>): Promise<A> => {
  const folder = mkdtempSync(join(tmpdir(), "effect-raft-postgres-"))
  const data = join(folder, "data")
  // The server's user must be able to write here.
  chmodSync(folder, 0o777)
  create(folder, data)
  const [port = 0] = await Effect.runPromise(freePorts(1))
  const settings = ["listen_addresses=127.0.0.1", "unix_socket_directories=", `port=${port}`]
  const args = ["-D", data, ...settings.flatMap((setting) => ["-c", setting])]
  const server = Program.start(asUser(join(programs() ?? "", "postgres"), args), () => {})
  try {
    await untilListening(port)
    return await body(`postgres://bench@127.0.0.1:${port}/postgres`, server.child.pid ?? 0)
  } finally {
    await Program.stop(server)
    rmSync(folder, { recursive: true, force: true })
  }
}
