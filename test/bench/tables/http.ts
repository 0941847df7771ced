/** The example key-value store over HTTP, compared with a server that responds immediately. */
import { Effect } from "effect"
import { join } from "node:path"
import { KvCluster } from "../../fixtures/KvCluster.ts"
import * as HttpLoad from "../HttpLoad.ts"
import * as Program from "../Program.ts"
import { ours } from "../Statistics.ts"
import type { Measured, Options, Table } from "../Table.ts"

const bare = "bare node:http"
const requests: ReadonlyArray<HttpLoad.Request> = [
  { method: "PUT", path: "/kv/key", body: "x".repeat(16) },
  { method: "GET", path: "/kv/key", body: "" }
]

const lengthOf = ({ isQuick }: Options): number => isQuick ? 1500 : 3000

/** Runs each workload twice. The first run is a warm-up for the JIT compiler, because a real server runs for weeks. */
const measureAt = async (address: string, options: Options): Promise<Measured> => {
  const measured: Array<Measured[number]> = []
  const run = (request: HttpLoad.Request) =>
    HttpLoad.run(address, request, Number(options.flags["clients"]), lengthOf(options))
  for (const request of requests) await run(request)
  for (const request of requests) {
    const { p50, perSecond } = await run(request)
    measured.push({ what: request.method, unit: "requests/s", value: perSecond })
    measured.push({ what: request.method, unit: "p50 µs", value: p50 })
  }
  return measured
}

const measureOurs = (options: Options): Promise<Measured> =>
  Effect.runPromise(Effect.scoped(Effect.gen(function*() {
    const cluster = yield* KvCluster.make
    yield* cluster.startAll()
    const { http } = yield* cluster.leader
    return yield* Effect.promise(() => measureAt(http, options))
  })))

const measureBare = async (options: Options): Promise<Measured> => {
  let listen: (line: string) => void = () => {}
  const listening = new Promise<string>((resolve) => {
    listen = resolve
  })
  const server = Program.start(Program.node(join(import.meta.dirname, "../nodes/httpBaseline.ts"), []), listen)
  try {
    const line = await Promise.race([listening, server.ended])
    if (line === undefined) throw new Error(`the server exited: ${server.diagnostics()}`)
    const { port }: { readonly port: number } = JSON.parse(line)
    return await measureAt(`127.0.0.1:${port}`, options)
  } finally {
    await Program.stop(server)
  }
}

export const http: Table = {
  name: "http",
  title: "Key-value store over HTTP",
  conditions: (options) =>
    `${
      options.flags["clients"]
    } keep-alive connections from a separate process to the leader, each with one request in `
    + `flight. Each method is measured for ${lengthOf(options)} ms after a warm-up of a quarter of that, and after `
    + `one unmeasured pass for the JIT compiler. A \`PUT\` is 16 B and fsynced by a quorum, `
    + `and a \`GET\` is linearizable.`,
  rounds: { full: 5, quick: 2 },
  flags: { clients: "64" },
  contestants: [
    { name: ours, settings: "`examples/kv`, three processes, all defaults", measure: measureOurs },
    { name: bare, settings: "one process; reads the request and responds with 51 B", measure: measureBare }
  ]
}
