/**
 * A fleet of agents in several processes, for effect-raft or etcd.
 *
 * Each process takes `<port,port,port> <first agent> <agents>`, and prints a line once the cluster responds. It answers
 * each of these requests with a `Response`:
 *
 * - `join`: all agents connect concurrently. Each watches its row, takes a lease of 10 s, and renews it.
 * - `release`: the agents stop their renewals, and their leases are revoked. They continue to watch.
 * - `write <count> <interval in ms>`: each write concerns a random agent, and waits for that agent's watch.
 * - `status`: does nothing.
 * - `expired`: lists the agents whose leases have expired. Only effect-raft's agents have it.
 */
import { join } from "node:path"
import { timeout } from "./Bursts.ts"
import * as Cluster from "./Cluster.ts"
import * as Program from "./Program.ts"

export const leaseSeconds = 10

export interface Response {
  /** The agents whose latest renewal is recent enough for them to work. */
  readonly held: number
  /** How often an agent has lost its lease, and had to take a new lease. */
  readonly ended: number
  /** The microseconds from each write until the watch had its value. */
  readonly delays?: ReadonlyArray<number>
  readonly expired?: ReadonlyArray<string>
}

export interface Fleet {
  readonly names: ReadonlyArray<string>
  readonly processes: ReadonlyArray<number>
  /** Sends a request to all processes, and adds up their counts. */
  readonly all: (request: "join" | "release" | "status") => Promise<Response>
  /** Sends a request to the first process. */
  readonly first: (request: string) => Promise<Response>
}

/** Builds the command that starts a process of agents from its arguments. */
export type Launch = (args: ReadonlyArray<string>) => Program.Command

/** Keeps a process below 20,000 file descriptors, even if each agent connects to all three members. */
const agentsPerProcess = 5000

const fleetOf = (names: ReadonlyArray<string>, sessions: ReadonlyArray<Program.Session>): Fleet => {
  const send = (request: string, to: ReadonlyArray<Program.Session>) =>
    Promise.all(to.map(async (session): Promise<Response> => JSON.parse(await session.request(request))))
  const sum = (responses: ReadonlyArray<Response>): Response =>
    responses.reduce((all, each) => ({ held: all.held + each.held, ended: all.ended + each.ended }))
  return {
    names,
    processes: sessions.map(({ pid }) => pid),
    all: (request) => send(request, sessions).then(sum),
    first: (request) => send(request, sessions.slice(0, 1)).then(sum)
  }
}

/** Runs the agents `from` to `to`, excluding `to`, during `body`. They have not joined yet. */
export const use = <A>(
  launch: Launch,
  { ports }: Cluster.Cluster,
  { from = 0, to }: { readonly from?: number; readonly to: number },
  body: (fleet: Fleet) => Promise<A>
): Promise<A> => {
  const names = Array.from({ length: to - from }, (_, index) => `a${from + index}`)
  const startFrom = (first: number, sessions: ReadonlyArray<Program.Session>): Promise<A> => {
    if (first >= to) return body(fleetOf(names, sessions))
    const count = Math.min(agentsPerProcess, to - first)
    const command = launch([ports, String(first), String(count)])
    return Program.use(command, timeout, (session) => startFrom(first + count, [...sessions, session]))
  }
  return startFrom(from, [])
}

/** effect-raft's agents, from a folder of node scripts. */
export const agentsIn = (nodes: string): Launch => (args) => Program.node(join(nodes, "fleetAgents.ts"), args)

/** Runs `body` with a started cluster of effect-raft, from a folder of node scripts. */
export const withMembers = <A>(nodes: string, body: (cluster: Cluster.Cluster) => Promise<A>): Promise<A> =>
  Cluster.use((args) => Program.node(join(nodes, "fleet.ts"), args), async (cluster) => {
    await cluster.startAndAwait(Cluster.ids)
    return body(cluster)
  })

/** The current leader of effect-raft's members. */
export const leaderOf = async (cluster: Cluster.Cluster): Promise<string> => {
  for (const id of Cluster.ids) {
    if (JSON.parse(await cluster.request(id, "count leaders")).operations === 1) return id
  }
  throw new Error("the cluster has no leader")
}
