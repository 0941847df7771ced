/**
 * The common setup of an effect-raft benchmark node: `RaftNode` with default settings.
 *
 *     node member.ts <id> <directory> <port,port,port>
 *
 * The other scripts in this folder build on it, and differ in the leader's workload.
 */
import { RaftNode } from "@effect-raft/node"
import { Effect, Schedule } from "effect"
import { Raft } from "effect-raft"

export const cluster = "bench"

export const idOf = (index: number): string => `n${index + 1}`

/** The arguments of every benchmark node. */
export interface NodeArguments {
  readonly id: string
  readonly directory: string
  readonly ports: ReadonlyArray<number>
}

/** Parses the common arguments, and returns the rest for the script. */
export const parseArguments = (): readonly [NodeArguments, ReadonlyArray<string>] => {
  const [number = "", directory = "", ports = "", ...rest] = process.argv.slice(2)
  return [{ id: `n${number}`, directory, ports: ports.split(",").map(Number) }, rest]
}

/** The addresses of all members, and this node's listen address. */
export const addresses = ({ id, ports }: Pick<NodeArguments, "id" | "ports">) => {
  const members = ports.map((port, index) => ({ id: idOf(index), address: `127.0.0.1:${port}` }))
  return { members, listen: members.find((member) => member.id === id)?.address ?? "" }
}

/** The options of `RaftNode.layer`. */
export const optionsOf = (node: NodeArguments) => ({
  id: node.id,
  cluster,
  directory: node.directory,
  members: addresses(node).members,
  // See `Relay.ts`.
  listen: process.env["BENCH_LISTEN"]
})

/** A node of the services, on real storage and a real network. */
export const layer = <const Selves extends ReadonlyArray<unknown>>(
  node: NodeArguments,
  services: RaftNode.Services<Selves>
) => RaftNode.layer<Selves>(services, optionsOf(node))

/** Waits until this node is the leader. */
export const untilLeader = Effect.gen(function*() {
  const raft = yield* Raft.Raft
  const { role } = yield* raft.status
  return yield* role === "leader" ? Effect.void : Effect.fail("not yet")
}).pipe(Effect.retry(Schedule.spaced("20 millis")))
