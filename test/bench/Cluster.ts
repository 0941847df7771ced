/**
 * A cluster of three local processes, each with its own directory and port, running effect-raft or another library.
 *
 * Every node takes `<id> <directory> <port,port,port>` as its first arguments, and prints JSON lines.
 */
import { Effect } from "effect"
import { mkdirSync, mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { freePorts } from "../fixtures/freePorts.ts"
import { type RunningSubject, timeout } from "./Bursts.ts"
import * as Program from "./Program.ts"

/** Builds the command that starts a node from the common arguments. */
export type Launch = (nodeArgs: ReadonlyArray<string>) => Program.Command

/** An output line, and the ID of the node that printed it. */
export interface OutputLine {
  readonly id: string
  readonly text: string
}

export const ids = ["1", "2", "3"]

/** The exit code of an effect-raft process that was stopped by a signal. */
const stoppedBySignal = 130

export class Cluster {
  /** Holds the directory of each node, which is named by its ID. */
  readonly folder: string
  readonly directories: ReadonlyArray<string>
  /** Comma-separated, as passed to the nodes. */
  readonly ports: string
  readonly #launch: Launch
  readonly #programs = new Map<string, Program.Program>()
  readonly #listeners = new Set<(output: OutputLine) => void>()
  /** Callbacks that fail the pending waits when a node fails. */
  readonly #waiting = new Set<(failure: Error) => void>()

  constructor(folder: string, ports: string, launch: Launch) {
    this.folder = folder
    this.directories = ids.map((id) => join(folder, id))
    this.ports = ports
    this.#launch = launch
  }

  start(id: string): void {
    const directory = join(this.folder, id)
    mkdirSync(directory, { recursive: true })
    const program = Program.start(this.#launch([id, directory, this.ports]), (text) => {
      for (const listener of this.#listeners) listener({ id, text })
    })
    this.#programs.set(id, program)
    void program.ended.then(() => {
      // A node that was stopped on purpose exits with one of these codes, or none.
      const code = program.child.exitCode
      if (code === null || code === 0 || code === stoppedBySignal) return
      for (const fail of this.#waiting) fail(new Error(`node ${id} exited (${code}). ${program.diagnostics()}`))
    })
  }

  startAll(): void {
    for (const id of ids) this.start(id)
  }

  /** Starts all nodes, and returns the first to report that it is ready, which is the leader. */
  async startAndAwaitLeader(): Promise<string> {
    const ready = this.nextLines(1, timeout)
    this.startAll()
    return (await ready)[0]?.id ?? ""
  }

  /** Starts nodes that each print a line when they are ready, and returns those lines. */
  startAndAwait(nodes: ReadonlyArray<string>, milliseconds = timeout): Promise<ReadonlyArray<OutputLine>> {
    const ready = this.nextLines(nodes.length, milliseconds, ({ id }) => nodes.includes(id))
    for (const id of nodes) this.start(id)
    return ready
  }

  /** Sends a burst request to a node and returns its response; see `Bursts.ts`. */
  async request(id: string, line: string): Promise<string> {
    const output = this.nextLines(1, timeout, (each) => each.id === id && each.text.includes("operations"))
    this.#programs.get(id)?.child.stdin?.write(`${line}\n`)
    return (await output)[0]?.text ?? ""
  }

  get processes(): ReadonlyArray<number> {
    return ids.map((id) => this.processOf(id))
  }

  /** Kills a node with SIGKILL. */
  async kill(id: string): Promise<void> {
    const program = this.#programs.get(id)
    program?.child.kill("SIGKILL")
    await program?.ended
  }

  /** A node's process ID. */
  processOf(id: string): number {
    return this.#programs.get(id)?.child.pid ?? 0
  }

  /** Stops a node gracefully. */
  async stop(id: string): Promise<void> {
    const program = this.#programs.get(id)
    if (program !== undefined) await Program.stop(program)
  }

  async stopAll(): Promise<void> {
    await Promise.all([...this.#programs.keys()].map((id) => this.stop(id)))
  }

  /** Calls `listener` with every further line. */
  listen(listener: (output: OutputLine) => void): void {
    this.#listeners.add(listener)
  }

  /** Waits for the next `count` matching lines. Fails on a node failure or timeout. */
  async nextLines(count: number, milliseconds: number, isWanted: (output: OutputLine) => boolean = () => true) {
    const lines: Array<OutputLine> = []
    let timer: NodeJS.Timeout | undefined
    let listener: (output: OutputLine) => void = () => {}
    let fail: (failure: Error) => void = () => {}
    try {
      return await new Promise<ReadonlyArray<OutputLine>>((resolve, reject) => {
        fail = reject
        listener = (output) => {
          if (isWanted(output) && lines.push(output) === count) resolve(lines)
        }
        timer = setTimeout(() => reject(this.#timeoutError(lines.length, count, milliseconds)), milliseconds)
        this.#waiting.add(fail)
        this.#listeners.add(listener)
      })
    } finally {
      clearTimeout(timer)
      this.#waiting.delete(fail)
      this.#listeners.delete(listener)
    }
  }

  #timeoutError(received: number, count: number, milliseconds: number): Error {
    const diagnostics = [...this.#programs].map(([id, program]) => `${id}: ${program.diagnostics()}`)
    return new Error(`received ${received} of ${count} lines in ${milliseconds} ms. ${diagnostics.join("\n")}`)
  }
}

/** Runs `body` with a new cluster, and deletes its data afterwards. */
export const use = async <A>(launch: Launch, body: (cluster: Cluster) => Promise<A>): Promise<A> => {
  const folder = mkdtempSync(join(tmpdir(), "effect-raft-bench-"))
  const ports = await Effect.runPromise(freePorts(ids.length))
  const cluster = new Cluster(folder, ports.join(), launch)
  try {
    return await body(cluster)
  } finally {
    await cluster.stopAll()
    rmSync(folder, { recursive: true, force: true })
  }
}

const followerPrefix = "follower-"

/** The name of a workload whose callers run in a follower's process. Only effect-raft has them. */
export const onFollower = (work: string): string => `${followerPrefix}${work}`

/** The workload that a node runs, without its location. */
export const withoutLocation = (work: string): string => work.replace(followerPrefix, "")

/** Starts a new cluster whose callers run in the leader's process, except for those `onFollower`. */
export const enter = <A>(launch: Launch, body: (subject: RunningSubject, cluster: Cluster) => Promise<A>): Promise<A> =>
  use(launch, async (cluster) => {
    const leader = await cluster.startAndAwaitLeader()
    const follower = leader === "1" ? "2" : "1"
    const request = (line: string) =>
      cluster.request(line.startsWith(followerPrefix) ? follower : leader, withoutLocation(line))
    return body({ request, processes: cluster.processes }, cluster)
  })

/** Runs a new cluster until it has printed `count` lines, and stops it. */
export const lines = (launch: Launch, count: number, milliseconds: number): Promise<ReadonlyArray<string>> =>
  use(launch, async (cluster) => {
    const pending = cluster.nextLines(count, milliseconds)
    cluster.startAll()
    return (await pending).map(({ text }) => text)
  })
