/**
 * The common setup of an effect-raft benchmark node: file storage, TCP and default settings.
 *
 *     node member.ts <id> <directory> <port,port,port>
 *
 * The other scripts in this folder build on it, and differ in the leader's workload.
 */
import { FileStorage } from "@effect-raft/storage"
import { TcpTransport } from "@effect-raft/transport"
import { Effect, Layer, Schedule } from "effect"
import { Raft, type Replicated } from "effect-raft"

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

/** A node of the service, on real storage and a real network. */
export const layer = <Self>(
  node: NodeArguments,
  service: Replicated.NodeLayer<Self>,
  disk: Omit<FileStorage.Options, "directory"> = {}
) => {
  const { listen, members } = addresses(node)
  return service({ id: node.id, cluster, bootstrap: { members } }).pipe(
    Layer.provide(FileStorage.layer({ ...disk, directory: node.directory })),
    Layer.provide(TcpTransport.layer({ listen }))
  )
}

/** Waits until this node is the leader. */
export const untilLeader = Effect.gen(function*() {
  const raft = yield* Raft.Raft
  const { role } = yield* raft.status
  return yield* role === "leader" ? Effect.void : Effect.fail("not yet")
}).pipe(Effect.retry(Schedule.spaced("20 millis")))
