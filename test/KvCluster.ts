/**
 * Runs the key-value example as a cluster of processes with real disks and sockets, and provides an HTTP client.
 *
 * The client sees only HTTP responses. Without a response, the outcome of a request is unknown.
 */
import { Duration, Effect, Schedule, Schema } from "effect"
import { type ChildProcess, spawn } from "node:child_process"
import { mkdtemp, rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import * as Seeds from "../packages/raft/test/Seeds.ts"
import { freePorts } from "./freePorts.ts"
import { programOf } from "./programs.ts"

const main = programOf("kv")

/** The timeout for waiting on nodes. It is longer under `pnpm torture`, which shares the machine with other work. */
export const waitTimeout = Duration.seconds(Seeds.amount(120, 300))

/** The request was rejected and did not happen. */
export class Rejected extends Schema.TaggedError<Rejected>()("Rejected", {
  leader: Schema.NullOr(Schema.Struct({ id: Schema.String, http: Schema.String }))
}) {}

/** The request may have happened. */
export class NoResponse extends Schema.TaggedError<NoResponse>()("NoResponse", { detail: Schema.String }) {}

const Status = Schema.Struct({
  id: Schema.String,
  role: Schema.Literals(["follower", "pre-candidate", "candidate", "leader"]),
  term: Schema.Int,
  leader: Schema.NullOr(Schema.String),
  commit: Schema.Int,
  applied: Schema.Int,
  members: Schema.Array(Schema.Struct({ id: Schema.String, role: Schema.String }))
})

const Explanation = Schema.fromJsonString(Schema.Struct({
  log: Schema.Struct({ snapshot: Schema.Int, first: Schema.Int, commit: Schema.Int, last: Schema.Int })
}))

interface NodeAddress {
  readonly id: string
  readonly http: string
  /** The address that other nodes connect to. */
  readonly raft: string
  /** The address that the node listens on. */
  readonly listen: string
}

interface Options {
  /** Makes nodes listen on a different address than they advertise, so that a test can put a proxy in between. */
  readonly isProxied?: boolean
  /** The request timeout in milliseconds. Default: 7000. */
  readonly timeout?: number
  /** The cluster name. Default: `kv`. */
  readonly name?: string
}

/** Options for starting a node's process. */
interface Launch {
  /** Arguments for the Node.js runtime. */
  readonly node?: ReadonlyArray<string>
  /** The script to run. Default: the current key-value example. */
  readonly program?: string
  /** A shell command to run before the node, in the same shell. */
  readonly shell?: string
  /** Additional flags for the node. */
  readonly flags?: ReadonlyArray<string>
}

const request = (url: string, init: RequestInit = {}, timeout = 7000) =>
  Effect.tryPromise({
    try: async (signal) => {
      const response = await fetch(url, { ...init, signal: AbortSignal.any([signal, AbortSignal.timeout(timeout)]) })
      return { status: response.status, body: await response.text() }
    },
    catch: (cause) => new NoResponse({ detail: String(cause) })
  })

const Rejection = Schema.fromJsonString(Schema.Struct({
  _tag: Schema.String,
  leader: Schema.optionalKey(Schema.NullOr(Schema.Struct({ id: Schema.String, http: Schema.String })))
}))

/** Classifies a response. After 421 or 503 the request did not happen. After 500 or 504 it may have. */
const outcome = Effect.fnUntraced(function*(response: { readonly status: number; readonly body: string }) {
  if (response.status === 200 || response.status === 404 || response.status === 409) return response
  if (response.status !== 421 && response.status !== 503) return yield* new NoResponse({ detail: response.body })
  const rejection = yield* Effect.orDie(Schema.decodeUnknownEffect(Rejection)(response.body))
  return yield* new Rejected({ leader: rejection.leader ?? null })
})

export class KvCluster {
  /** The addresses of all nodes, running or not. */
  readonly nodes: ReadonlyArray<NodeAddress>
  private readonly initialMembers: ReadonlyArray<string>
  private readonly directory: string
  private readonly children = new Map<string, ChildProcess>()
  /** The stderr output of all nodes, with each chunk prefixed by the node ID. */
  readonly stderr: Array<string> = []
  private readonly timeout: number | undefined
  private readonly name: string

  private constructor(
    directory: string,
    nodes: ReadonlyArray<NodeAddress>,
    initialMembers: ReadonlyArray<string>,
    { name = "kv", timeout }: Options
  ) {
    this.directory = directory
    this.nodes = nodes
    this.initialMembers = initialMembers
    this.timeout = timeout
    this.name = name
  }

  /**
   * Creates a cluster in a temporary directory that is removed when the scope closes. Nodes that are not initial
   * members wait to be added.
   */
  static readonly of = (
    ids: ReadonlyArray<string>,
    initialMembers: ReadonlyArray<string>,
    options: Options = {}
  ) =>
    Effect.acquireRelease(
      Effect.gen(function*() {
        const directory = yield* Effect.promise(() => mkdtemp(join(tmpdir(), "kv-")))
        const ports = yield* freePorts(3 * ids.length)
        const addressOf = (index: number) => `127.0.0.1:${ports[index] ?? 0}`
        const nodes = ids.map((id, index) => {
          const raft = addressOf(index + ids.length)
          return {
            id,
            http: addressOf(index),
            raft,
            listen: options.isProxied === true ? addressOf(index + 2 * ids.length) : raft
          }
        })
        return new KvCluster(directory, nodes, initialMembers, options)
      }),
      (cluster) =>
        Effect.promise(async () => {
          for (const id of cluster.children.keys()) await cluster.signal(id, "SIGKILL")
          await rm(cluster.directory, { recursive: true, force: true })
        })
    )

  /** A cluster of three initial members. */
  static readonly make = KvCluster.of(["n1", "n2", "n3"], ["n1", "n2", "n3"])

  /** Like `make`, with options. */
  static readonly three = (options: Options) => KvCluster.of(["n1", "n2", "n3"], ["n1", "n2", "n3"], options)

  /** The nodes that have been started and not stopped. */
  get running(): ReadonlyArray<NodeAddress> {
    return this.nodes.filter(({ id }) => this.children.has(id))
  }

  /** Starts a node on its data directory, keeping existing data. */
  start(id: string, { flags = [], node = [], program: source = main, shell }: Launch = {}): Effect.Effect<void> {
    return Effect.sync(() => {
      const self = this.nodeOf(id)
      const isInitialMember = this.initialMembers.includes(id)
      const peers = this.nodes.filter((each) =>
        each.id === id || (isInitialMember && this.initialMembers.includes(each.id))
      )
      const members = peers.map((each) => `${each.id}=${each.raft}`).join(",")
      const joinFlags = isInitialMember ? [] : ["--join"]
      const nodeFlags = ["--id", id, "--data", this.dataOf(id), "--http", self.http, "--listen", self.listen]
      const command = [
        process.execPath,
        ...node,
        source,
        "serve",
        ...joinFlags,
        ...nodeFlags,
        "--name",
        this.name,
        ...flags,
        "--cluster",
        members
      ]
      const [program = "", ...rest] = shell === undefined
        ? command
        : ["sh", "-c", `${shell}; exec "$@"`, "sh", ...command]
      const child = spawn(program, rest, { stdio: ["ignore", "ignore", "pipe"] })
      child.stderr.setEncoding("utf8").on("data", (text: string) => void this.stderr.push(`${id}: ${text}`))
      this.children.set(id, child)
    })
  }

  startAll(launch?: Launch): Effect.Effect<void> {
    return Effect.forEach(this.nodes, ({ id }) => this.start(id, launch), { discard: true })
  }

  /** Sends a signal that does not terminate the process. */
  send(id: string, signal: "SIGSTOP" | "SIGCONT" | "SIGUSR2"): Effect.Effect<void> {
    return Effect.sync(() => void this.children.get(id)?.kill(signal))
  }

  /** Waits for the process to exit. Returns its exit code, or null if a signal terminated it. */
  awaitExit(id: string): Effect.Effect<number | null> {
    return Effect.callback((resume) => {
      const child = this.children.get(id)
      if (child === undefined) throw new Error(`${id} was not started`)
      const onExit = () => {
        this.children.delete(id)
        resume(Effect.succeed(child.exitCode))
      }
      if (child.exitCode !== null || child.signalCode !== null) return onExit()
      // Unlike `exit`, `close` fires after all output has been read.
      child.once("close", onExit)
    })
  }

  /** The data directory of a node. */
  dataOf(id: string): string {
    return join(this.directory, id)
  }

  /** Sends a signal and waits for the process to exit. */
  stop(id: string, signal: "SIGKILL" | "SIGTERM"): Effect.Effect<number | null> {
    return Effect.promise(() => this.signal(id, signal))
  }

  /** Fetches a node's status. */
  status(id: string): Effect.Effect<typeof Status.Type, NoResponse> {
    return request(`http://${this.nodeOf(id).http}/status`, {}, this.timeout).pipe(
      Effect.flatMap(({ body }) =>
        Effect.mapError(
          Schema.decodeUnknownEffect(Schema.fromJsonString(Status))(body),
          (error) => new NoResponse({ detail: error.message })
        )
      )
    )
  }

  /** Fetches a node's log indexes. */
  log(id: string) {
    return Effect.flatMap(
      this.request(this.nodeOf(id).http, "/admin/explain"),
      ({ body }) => Effect.orDie(Effect.map(Schema.decodeEffect(Explanation)(body), ({ log }) => log))
    )
  }

  /** Waits for a leader and returns it. */
  readonly leader: Effect.Effect<NodeAddress> = Effect.suspend(() =>
    Effect.forEach(this.running, (node) => Effect.option(this.status(node.id)), { concurrency: "unbounded" })
  ).pipe(
    Effect.flatMap((all) => {
      const statuses = all.flatMap((each) => each._tag === "Some" ? [each.value] : [])
      // A deposed leader may still report itself as leader, so use the highest term.
      const newest = statuses.filter((each) => each.role === "leader").sort((left, right) => right.term - left.term)[0]
      return newest === undefined ? Effect.fail("no leader yet") : Effect.succeed(this.nodeOf(newest.id))
    }),
    Effect.retry(Schedule.upTo(Schedule.spaced("50 millis"), { duration: waitTimeout })),
    Effect.orDie
  )

  /** Sends a request to the leader, retrying until it succeeds. The request may be executed more than once. */
  atLeader(path: string, method: string, body?: object) {
    return Effect.flatMap(this.leader, ({ http }) =>
      Effect.flatMap(
        request(`http://${http}${path}`, body === undefined ? { method } : { method, body: JSON.stringify(body) }),
        (response) =>
          response.status === 200 ? Effect.succeed(response) : Effect.fail(new NoResponse({ detail: response.body }))
      )).pipe(
        Effect.retry(Schedule.upTo(Schedule.spaced("50 millis"), { duration: waitTimeout })),
        Effect.orDie
      )
  }

  /** Sends one request to one node, without retries. */
  request(http: string, path: string, init?: RequestInit) {
    return Effect.flatMap(request(`http://${http}${path}`, init, this.timeout), outcome)
  }

  /** Returns the first node whose ID is not in `ids`. */
  otherThan(...ids: ReadonlyArray<string>): NodeAddress {
    const node = this.nodes.find(({ id }) => !ids.includes(id))
    if (node === undefined) throw new Error(`the cluster has no node other than ${ids.join()}`)
    return node
  }

  nodeOf(id: string): NodeAddress {
    const node = this.nodes.find((each) => each.id === id)
    if (node === undefined) throw new Error(`unknown node ${id}`)
    return node
  }

  private async signal(id: string, signal: "SIGKILL" | "SIGTERM"): Promise<number | null> {
    const child = this.children.get(id)
    this.children.delete(id)
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return child?.exitCode ?? null
    return await new Promise((resolve) => {
      child.once("exit", (code) => resolve(code))
      child.kill(signal)
    })
  }
}
