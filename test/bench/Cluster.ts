/**
 * Three processes on this machine, each with a directory and a port of its own: ours, or a peer's.
 *
 * All of them take `<id> <directory> <port,port,port>` first, and say what they have to say as lines of JSON.
 */
import { Effect } from "effect"
import { mkdirSync, mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { freePorts } from "../freePorts.ts"
import { type Entrant, patience } from "./Bursts.ts"
import * as Program from "./Program.ts"

/** The command that starts one node, given what all nodes are told. */
export type Launch = (place: ReadonlyArray<string>) => Program.Command

/** A line, and the number of the node that said it. */
export interface Said {
  readonly id: string
  readonly text: string
}

const ids = ["1", "2", "3"]

/** With this code a program of ours ends that was asked to. */
const stoppedBySignal = 130

export class Cluster {
  readonly directories: ReadonlyArray<string>
  /** As the nodes are told them. */
  readonly ports: string
  readonly #launch: Launch
  readonly #programs = new Map<string, Program.Program>()
  readonly #heard = new Set<(said: Said) => void>()
  /** Who waits for lines, and is told that a node has failed. */
  readonly #waiting = new Set<(failure: Error) => void>()

  constructor(folder: string, ports: string, launch: Launch) {
    this.directories = ids.map((id) => join(folder, id))
    this.ports = ports
    this.#launch = launch
  }

  start(id: string): void {
    const directory = this.directories[ids.indexOf(id)] ?? ""
    mkdirSync(directory, { recursive: true })
    const program = Program.start(this.#launch([id, directory, this.ports]), (text) => {
      for (const listener of this.#heard) listener({ id, text })
    })
    this.#programs.set(id, program)
    void program.ended.then(() => {
      // One that was ended says so, or has no code.
      const code = program.child.exitCode
      if (code === null || code === 0 || code === stoppedBySignal) return
      for (const fail of this.#waiting) fail(new Error(`node ${id} has ended (${code}). ${program.complaint()}`))
    })
  }

  startAll(): void {
    for (const id of ids) this.start(id)
  }

  /** Starts all nodes, and returns the one that says first that it is ready for orders: the leader. */
  async startForOrders(): Promise<string> {
    const ready = this.hear(1, patience)
    this.startAll()
    return (await ready)[0]?.id ?? ""
  }

  /** Sends a node an order, and returns its answer: see `Bursts.ts`. */
  async ask(id: string, line: string): Promise<string> {
    const said = this.hear(1, patience, (each) => each.id === id && each.text.includes("operations"))
    this.#programs.get(id)?.child.stdin?.write(`${line}\n`)
    return (await said)[0]?.text ?? ""
  }

  get processes(): ReadonlyArray<number> {
    return ids.map((id) => this.processOf(id))
  }

  /** Gives a node no time to say anything. */
  async kill(id: string): Promise<void> {
    const program = this.#programs.get(id)
    program?.child.kill("SIGKILL")
    await program?.ended
  }

  /** The process of a node, as the system knows it. */
  processOf(id: string): number {
    return this.#programs.get(id)?.child.pid ?? 0
  }

  /** Ends a node in its own time. */
  async stop(id: string): Promise<void> {
    const program = this.#programs.get(id)
    if (program !== undefined) await Program.stop(program)
  }

  async stopAll(): Promise<void> {
    await Promise.all(ids.map((id) => this.stop(id)))
  }

  /** Is told every line from now on. */
  listen(listener: (said: Said) => void): void {
    this.#heard.add(listener)
  }

  /** The next lines that are wanted, once there are so many; fails when a node does, and when time is over. */
  async hear(count: number, milliseconds: number, isWanted: (said: Said) => boolean = () => true) {
    const lines: Array<Said> = []
    let late: NodeJS.Timeout | undefined
    let listener: (said: Said) => void = () => {}
    let fail: (failure: Error) => void = () => {}
    try {
      return await new Promise<ReadonlyArray<Said>>((resolve, reject) => {
        fail = reject
        listener = (said) => {
          if (isWanted(said) && lines.push(said) === count) resolve(lines)
        }
        late = setTimeout(() => reject(this.#silence(lines.length, count, milliseconds)), milliseconds)
        this.#waiting.add(fail)
        this.#heard.add(listener)
      })
    } finally {
      clearTimeout(late)
      this.#waiting.delete(fail)
      this.#heard.delete(listener)
    }
  }

  #silence(heard: number, count: number, milliseconds: number): Error {
    const complaints = [...this.#programs].map(([id, program]) => `${id}: ${program.complaint()}`)
    return new Error(`heard ${heard} of ${count} lines in ${milliseconds} ms. ${complaints.join("\n")}`)
  }
}

/** A new cluster for as long as it is used; what it wrote is taken away afterwards. */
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

/** A new cluster whose callers are inside of its leader. */
export const enter = <A>(launch: Launch, body: (entrant: Entrant, cluster: Cluster) => Promise<A>): Promise<A> =>
  use(launch, async (cluster) => {
    const leader = await cluster.startForOrders()
    return body({ ask: (line) => cluster.ask(leader, line), processes: cluster.processes }, cluster)
  })

/** Runs a new cluster until it has said so many lines, and ends it. */
export const lines = (launch: Launch, count: number, milliseconds: number): Promise<ReadonlyArray<string>> =>
  use(launch, async (cluster) => {
    const hearing = cluster.hear(count, milliseconds)
    cluster.startAll()
    return (await hearing).map(({ text }) => text)
  })
