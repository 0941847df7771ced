/** A cluster of the `etcd` program on the `PATH`, with default settings. */
import { spawnSync } from "node:child_process"
import * as Cluster from "./Cluster.ts"
import * as Peers from "./Peers.ts"
import { untilListening } from "./Readiness.ts"

export const name = "etcd"

/** Starts an etcd member. Its peer port is 1,000 above its client port, or below it if that is out of range. */
const launch: Cluster.Launch = ([id = "", directory = "", ports = ""]) => {
  const peerOf = (port: string) =>
    `http://127.0.0.1:${Number(port) > 64_000 ? Number(port) - 1000 : Number(port) + 1000}`
  const all = ports.split(",")
  const own = all[Number(id) - 1] ?? ""
  const client = `http://127.0.0.1:${own}`
  const args = [
    ["--name", `n${id}`],
    ["--data-dir", directory],
    ["--listen-client-urls", client],
    ["--advertise-client-urls", client],
    ["--listen-peer-urls", peerOf(own)],
    ["--initial-advertise-peer-urls", peerOf(own)],
    ["--initial-cluster", all.map((port, i) => `n${i + 1}=${peerOf(port)}`).join(",")],
    ["--log-level", "error"]
  ]
  return { program: name, args: args.flat() }
}

/** Runs `body` with a new cluster, once its members listen. */
export const use = <A>(body: (cluster: Cluster.Cluster) => Promise<A>): Promise<A> =>
  Cluster.use(launch, async (cluster) => {
    cluster.startAll()
    for (const port of cluster.ports.split(",")) await untilListening(Number(port))
    return body(cluster)
  })

/** Builds a client in `peers`. Returns the reason if etcd must be skipped, as when it is not the given release. */
export const prepare = async (client: string, release?: string): Promise<string | undefined> => {
  const { error, stdout } = spawnSync(name, ["--version"], { encoding: "utf8" })
  if (error !== undefined) return "`etcd` is not installed"
  const version = /Version: (\S+)/.exec(stdout)?.[1] ?? "unknown"
  if (release === undefined || version.startsWith(`${release}.`)) return Peers.build(client)
  return `\`etcd\` has version ${version}, and this table needs ${release}`
}
