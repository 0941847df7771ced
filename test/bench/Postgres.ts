/** A temporary PostgreSQL server on loopback, with default settings, a new database and optional standbys. */
import { Effect } from "effect"
import { spawnSync } from "node:child_process"
import { appendFileSync, chmodSync, existsSync, globSync, mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { delimiter, join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import { freePorts } from "../fixtures/freePorts.ts"
import * as Program from "./Program.ts"
import * as Relay from "./Relay.ts"

/** Debian does not put the server on the PATH. */
const folders = (): ReadonlyArray<string> => [
  ...(process.env["PATH"] ?? "").split(delimiter),
  ...globSync("/usr/lib/postgresql/*/bin").sort().reverse()
]

const needed = ["initdb", "postgres", "pg_basebackup", "psql"]

const programs = (): string | undefined =>
  folders().find((folder) => needed.every((name) => existsSync(join(folder, name))))

export const unavailableReason = (): string | undefined =>
  programs() === undefined ? `It needs Debian's \`postgresql\`: no folder has ${needed.join(", ")}.` : undefined

/** PostgreSQL does not run as root. */
const asUser = (program: string, args: ReadonlyArray<string>): Program.Command =>
  process.getuid?.() === 0
    ? { program: "setpriv", args: ["--reuid=nobody", "--regid=nogroup", "--clear-groups", program, ...args] }
    : { program, args }

const command = (name: string, args: ReadonlyArray<string>) => asUser(join(programs() ?? "", name), args)

const attempt = ({ args, program }: Program.Command) => spawnSync(program, args, { cwd: tmpdir(), encoding: "utf8" })

const run = (name: string, args: ReadonlyArray<string>): void => {
  const { status, stderr } = attempt(command(name, args))
  if (status !== 0) throw new Error(`${name} failed: ${stderr}`)
}

const start = (data: string, port: number, isReplicated: boolean): Program.Program => {
  const settings = ["listen_addresses=127.0.0.1", "unix_socket_directories=", `port=${port}`]
  if (isReplicated) settings.push("synchronous_standby_names=ANY 1 (*)", "wal_keep_size=1GB")
  return Program.start(command("postgres", ["-D", data, ...settings.flatMap((setting) => ["-c", setting])]), () => {})
}

/** Waits until the primary serves queries and has `count` synchronous standbys, for at most about 30 seconds. */
const untilStandbys = async (url: string, count: number, servers: ReadonlyArray<Program.Program>): Promise<void> => {
  const query = "SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'quorum' AND state = 'streaming'"
  for (let tries = 0; tries < 150; tries++) {
    if (attempt(command("psql", ["-XAtc", query, url])).stdout.trim() === String(count)) return
    await sleep(200)
  }
  const diagnostics = servers.map((server) => server.diagnostics()).join("\n")
  throw new Error(`PostgreSQL is not running with ${count} standbys. ${diagnostics}`)
}

const urlOf = (port: number): string => `postgres://bench@127.0.0.1:${port}/postgres`

/** Calls `body` with the primary's URL and the servers' process IDs. A commit waits for the fsync of one standby. */
export const use = async <A>(
  standbys: number,
  body: (url: string, pids: ReadonlyArray<number>) => Promise<A>,
  roundTrip = 0
): Promise<A> => {
  const [primary = 0, ...others] = await Effect.runPromise(freePorts(1 + standbys))
  const url = urlOf(primary)
  const folder = mkdtempSync(join(tmpdir(), "effect-raft-postgres-"))
  const dataOf = (port: number) => join(folder, String(port))
  const servers: Array<Program.Program> = []
  try {
    // The servers' user must be able to write here.
    chmodSync(folder, 0o777)
    run("initdb", ["-D", dataOf(primary), "-U", "bench", "-A", "trust"])
    servers.push(start(dataOf(primary), primary, standbys > 0))
    await untilStandbys(url, 0, servers)
    return await Relay.use(roundTrip, [primary], async ([relayed = 0]) => {
      for (const port of others) {
        // Only the replication passes through the relay, which a base backup would block.
        run("pg_basebackup", ["-d", url, "-D", dataOf(port), "--write-recovery-conf", "--checkpoint=fast"])
        appendFileSync(join(dataOf(port), "postgresql.auto.conf"), `primary_conninfo = '${urlOf(relayed)}'\n`)
        servers.push(start(dataOf(port), port, true))
      }
      await untilStandbys(url, standbys, servers)
      const result = await body(url, servers.map(({ child }) => child.pid ?? 0))
      // A standby that stopped would have saved CPU time.
      await untilStandbys(url, standbys, servers)
      return result
    })
  } finally {
    for (const server of servers) await Program.stop(server)
    rmSync(folder, { recursive: true, force: true })
  }
}
