/**
 * The watchdog thread of a worker process. `node:sqlite` cannot interrupt a statement, so a statement may never return
 * to the main thread's event loop.
 *
 * The watchdog reports a long call when the node requests a report, and kills the process when the node requests a kill
 * or exits. The main thread publishes its current call in shared memory, which costs no system call.
 */
import { Worker } from "node:worker_threads"
import { descriptors } from "./frames.ts"

/** A report about a call that is still running. */
export interface Progress {
  readonly id: number
  /** The log index that the call is applying, or 0. */
  readonly entry: number
  /** How long the call has been running, or how long it has been applying `entry`. */
  readonly millis: number
  /** The running time of the current statement, without the earlier statements that the call has replayed. */
  readonly statement?: { readonly millis: number; readonly isReplay: boolean }
  /** Whether the watchdog is killing the process during this call. */
  readonly isKilled: boolean
}

const idle = 0n
const killed = -1n

/**
 * To request a report, the node sends an empty line. To request a kill, it sends a line with a call ID. The process is
 * killed only if it is still in that call. A pause of the whole process adds at most one second to a call's reported
 * duration. The source is a string, so that the thread needs no file.
 */
const source = `
const state = require("node:worker_threads").workerData
const kill = () => process.kill(process.pid, "SIGKILL")
const { Socket } = require("node:net")
const kills = new Socket({ fd: ${descriptors.kills}, readable: true, writable: false })
const reports = new Socket({ fd: ${descriptors.progress}, readable: false, writable: true })
let last = { id: 0, entry: 0, millis: 0, isKilled: false }
let statement = { replay: 0n, start: 0 }
let checkedAt = performance.now()
// A failed report means that the node has exited, which also ends the other pipe.
reports.on("error", () => {})
const report = (progress, done) => reports.write(JSON.stringify(progress) + "\\n", done)
kills.on("error", kill).on("end", kill)
require("node:readline").createInterface({ input: kills }).on("line", (line) => {
  if (line === "") return check()
  if (Atomics.compareExchange(state, 0, BigInt(line), ${killed}n) !== BigInt(line)) return
  report({ ...last, id: Number(line), isKilled: true }, kill)
})
const check = () => {
  const id = Number(Atomics.load(state, 0))
  const entry = Number(Atomics.load(state, 1))
  const now = performance.now()
  const isSame = id > 0 && id === last.id && entry === last.entry
  last = { id, entry, millis: isSame ? last.millis + Math.min(now - checkedAt, 1000) : 0, isKilled: false }
  checkedAt = now
  const replay = Atomics.load(state, 2)
  if (!isSame || replay !== statement.replay) statement = { replay, start: last.millis }
  if (isSame) report({ ...last, statement: { millis: last.millis - statement.start, isReplay: replay > 0n } })
}`

export class Watchdog {
  /** The ID of the running call, the log index that it is applying, and the number of its replayed statement or 0. */
  readonly #state = new BigInt64Array(new SharedArrayBuffer(24))
  #replays = 0n

  constructor() {
    new Worker(source, { eval: true, workerData: this.#state, execArgv: [], env: {} })
      .on("exit", () => process.kill(process.pid, "SIGKILL"))
  }

  enter(id: number): void {
    Atomics.store(this.#state, 0, BigInt(id))
  }

  setEntry(index: number): void {
    Atomics.store(this.#state, 1, BigInt(index))
  }

  /** Times each replayed statement separately. Consecutive new statements, as in a script, are timed together. */
  startStatement(isReplay: boolean): void {
    Atomics.store(this.#state, 2, isReplay ? ++this.#replays : 0n)
  }

  /** Ends the current call. Blocks forever if the watchdog is killing the process, so that no later call starts. */
  leave(): void {
    this.setEntry(0)
    this.startStatement(false)
    if (Atomics.exchange(this.#state, 0, idle) === killed) Atomics.wait(this.#state, 0, idle)
  }
}
