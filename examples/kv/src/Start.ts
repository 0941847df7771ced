/**
 * The `start` command: runs three local nodes and the dashboard until Ctrl-C. Each node is a process with its own
 * directory and ports.
 *
 * A node that exits is reported but not restarted, so you can kill one and watch the others. An exit before the first
 * election indicates a misconfiguration and stops all nodes.
 */
import type { Address } from "@effect-raft/transport/Address"
import { Console, Effect, Schedule, Schema } from "effect"
import { mkdtemp, rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import type * as Child from "./Child.ts"
import * as Demo from "./demo/Demo.ts"
import { NodeProcess } from "./demo/NodeProcess.ts"
import { PartitionProxy } from "./demo/PartitionProxy.ts"
import * as ExitError from "./ExitError.ts"
import type * as Flags from "./Flags.ts"
import * as Listener from "./Listener.ts"

interface Node {
  readonly id: string
  readonly raft: Address
  readonly http: string
}

const host = "127.0.0.1"

const nodesOf = ({ httpPort, raftPort }: Flags.Start): ReadonlyArray<Node> =>
  [0, 1, 2].map((i) => ({
    id: `n${i + 1}`,
    raft: { host, port: raftPort + i },
    http: `${host}:${httpPort + i}`
  }))

const argumentsOf = (
  { http, id }: Node,
  nodes: ReadonlyArray<Node>,
  directory: string,
  file: string
): ReadonlyArray<string> => [
  "serve",
  `--id=${id}`,
  `--data=${join(directory, id)}`,
  `--http=${http}`,
  `--listen=unix:${file}`,
  `--cluster=${nodes.map((node) => `${node.id}=${Listener.print(node.raft)}`).join()}`
]

/** The timeout for the first election, which can be slow on a busy machine. */
const electionDeadline = "30 seconds"

/** A temporary directory for the Unix sockets, whose paths must be short. */
const sockets = Effect.acquireRelease(
  Effect.promise(() => mkdtemp(join(tmpdir(), "kv-sockets-"))),
  (directory) => Effect.promise(() => rm(directory, { recursive: true, force: true }))
)

/** Starts the three processes and the proxy between them. */
const launch = Effect.fnUntraced(function*(nodes: ReadonlyArray<Node>, directory: string) {
  const folder = yield* sockets
  const network = new PartitionProxy()
  const fileOf = (id: string) => join(folder, id)
  yield* Effect.forEach(nodes, ({ id, raft }) => network.listen({ id, address: raft, file: fileOf(id) }))
  const processes = yield* Effect.forEach(
    nodes,
    (node) => NodeProcess.make(node.id, argumentsOf(node, nodes, directory, fileOf(node.id)))
  )
  return { network, processes }
})

/** The dashboard listens on `httpPort - 1`. If that port is in use, it takes any free port. */
const listen = ({ httpPort }: Flags.Start) =>
  Effect.catch(
    Listener.listen({ host, port: httpPort - 1 }),
    () => Listener.listen({ host, port: 0 })
  )

/** Runs the three nodes until all have exited. */
export const start = Effect.fnUntraced(function*(flags: Flags.Start) {
  const nodes = nodesOf(flags)
  const { network, processes } = yield* Effect.mapError(launch(nodes, flags.directory), ExitError.ofError)
  yield* Effect.forEach(processes, ({ child }) => child.ready, { concurrency: "unbounded" }).pipe(
    Effect.mapError(startupFailure)
  )
  const anyExit = Effect.raceAllFirst(
    processes.map(({ child }) => Effect.flatMap(child.ended, (end) => Effect.fail(startupFailure(end))))
  )
  const leader = yield* Effect.raceFirst(leaderAmong(nodes), anyExit)
  const listener = yield* Effect.mapError(listen(flags), ExitError.ofError)
  yield* Demo.serve({ listener, nodes, processes, network })
  yield* Console.log(banner(nodes, leader, flags.directory, listener.address))
  return yield* Effect.all(processes.map((process) => process.watch(report(processes))), { concurrency: "unbounded" })
}, Effect.scoped)

const startupFailure = ({ id, lines, outcome }: Child.Ended): ExitError.ExitError => {
  const line = `${id}: ${lines.length > 0 ? lines.join(" ") : `exited (${outcome})`}`
  return outcome === 2 ? ExitError.usageError(line) : ExitError.failure(line)
}

/**
 * Reports a node's exit, and fails once all nodes have exited. A node killed from the dashboard does not count as
 * exited, because the user can restart it.
 */
const report = (processes: ReadonlyArray<NodeProcess>) => ({ id, lines, outcome }: Child.Ended) =>
  Effect.andThen(
    Console.error(
      [`${id} exited (${outcome}); the other nodes keep running`, ...lines.map((line) => `${id}: ${line}`)].join("\n")
    ),
    Effect.suspend(() =>
      processes.every(({ isKilled, state }) => state === "ended" && !isKilled)
        ? Effect.fail(ExitError.failure("all nodes have exited"))
        : Effect.void
    )
  )

const decodeStatus = Schema.decodeUnknownEffect(Schema.fromJsonString(Schema.Struct({ role: Schema.String })))

const requireLeader = (node: Node) =>
  Effect.tryPromise(async (signal) => (await fetch(`http://${node.http}/status`, { signal })).text()).pipe(
    Effect.flatMap(decodeStatus),
    Effect.filterOrFail(({ role }) => role === "leader"),
    Effect.as(node)
  )

/** Polls the nodes in turn until one is the leader. */
const leaderAmong = (nodes: ReadonlyArray<Node>) =>
  Effect.firstSuccessOf(nodes.map(requireLeader)).pipe(
    Effect.retry(Schedule.spaced("50 millis")),
    Effect.timeout(electionDeadline),
    Effect.mapError(() => ExitError.failure(`no leader was elected within ${electionDeadline}`))
  )

const banner = (nodes: ReadonlyArray<Node>, leader: Node, directory: string, page: string): string => {
  const url = `http://${leader.http}/kv/greeting`
  const rows = nodes.map(({ http, id, raft }) =>
    `  ${id}  http://${http}  raft ${Listener.print(raft)}  ${join(directory, id)}${id === leader.id ? "  leader" : ""}`
  )
  return `Three nodes are running:

${rows.join("\n")}

Open the dashboard to watch them and inject faults:

  http://${page}/

Or try:

  curl -X PUT -d 'hello' ${url}
  curl ${url}
  curl -X POST -d '{"expect":"hello","value":"good morning"}' ${url}/cas

Ctrl-C stops them. Their data is kept.`
}
