/** Runs an installed application's `main.js` as a cluster of processes. It must answer POSTs to `/status` on `PORT`. */
import { assert } from "@effect/vitest"
import { Console, Effect } from "effect"
import { mkdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { busyMachine } from "../fixtures/busyMachine.ts"
import { freePorts } from "../fixtures/freePorts.ts"
import * as Application from "../stacks/Application.ts"

/** Environment variables that replace the defaults. */
type Settings = Readonly<Record<string, string>>

const memberOf = (directory: string, name: string, id: string, port: number, peers: string, settings: Settings) => {
  const folder = join(directory, id)
  mkdirSync(folder)
  let server: Effect.Success<ReturnType<typeof Application.start>> | undefined
  const running = () => server ?? assert.fail(`${id} has not started`)

  const request = async (route: string, body = ""): Promise<unknown> => {
    const response = await fetch(`http://127.0.0.1:${port}/${route}`, { method: "POST", body })
    return response.ok ? await response.json() : assert.fail(await response.text())
  }
  /** Retries a request until the node serves it, so the request must be idempotent. */
  const eventually = (route: string, body?: string) =>
    Effect.suspend(() => running().eventually(`${id} serves /${route}`, () => request(route, body)))

  return {
    id,
    folder,
    request,
    eventually,
    /** Starts the process, and waits until it is ready. */
    start: Effect.fnUntraced(function*(cluster?: string) {
      const started = yield* Application.start(folder, ["node", "../main.js"], {
        PORT: `${port}`,
        RAFT_ID: id,
        RAFT_CLUSTER: cluster ?? name,
        RAFT_PEERS: peers,
        RAFT_TCP_LISTEN: new URLSearchParams(peers.replaceAll(",", "&")).get(id) ?? "",
        RAFT_AUTO_MEMBERSHIP: "true",
        // The tests tolerate extra elections, and wait for one at each start.
        RAFT_ELECTION_TIMEOUT: "1000 ms",
        RAFT_MAX_DISK_STALL: `${busyMachine.maxDiskStall} ms`,
        RAFT_REQUEST_TIMEOUT: `${busyMachine.requestTimeout} ms`,
        ...settings
      })
      server = started
      // Vitest shows the logs only if the test fails.
      yield* Effect.addFinalizer(() => Console.log(`${id}\n${started.output()}`))
      yield* eventually("status")
    }),
    kill: Effect.suspend(() => running().stop("SIGKILL")),
    terminate: Effect.suspend(() => running().terminate),
    /** The bytes that the process has passed to `write`, for files and sockets alike. Linux only. */
    written: () => Number(/^wchar: (\d+)/m.exec(readFileSync(`/proc/${running().process.pid}/io`, "utf8"))?.[1])
  }
}

export type Member = ReturnType<typeof memberOf>

/** Starts a new cluster. Each member has its own working directory. */
export const start = Effect.fnUntraced(
  function*(directory: string, name: string, size: number, settings: Settings = {}) {
    const ports = yield* freePorts(2 * size)
    const peers = ports.slice(size).map((port, index) => `n${index + 1}=127.0.0.1:${port}`).join(",")
    const members = ports.slice(0, size).map((port, index) =>
      memberOf(directory, name, `n${index + 1}`, port, peers, settings)
    )
    const startAll = (cluster?: string) =>
      Effect.forEach(members, (member) => member.start(cluster), { concurrency: "unbounded" })
    yield* startAll()
    return { directory, peers, members, startAll, killAll: Effect.forEach(members, ({ kill }) => kill) }
  }
)
