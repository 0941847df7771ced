/** One operating system process that runs `worker.ts`. */
import * as Effect from "effect/Effect"
import { MixedScheduler } from "effect/Scheduler"
import { type ChildProcess, spawn } from "node:child_process"
import type { Socket } from "node:net"
import { createInterface } from "node:readline"
import { Readable } from "node:stream"
import { version as sqliteVersion } from "../sqlite/versions/runtime.ts"
import { Attachment } from "../statements/protocol/attachment.ts"
import type { Row } from "../statements/protocol/statement.ts"
import * as Frames from "./frames.ts"
import * as RowBatches from "./rowBatches.ts"
import type { Progress } from "./watchdog.ts"
import type { CallRequest, CallResponse, Role, Started } from "./worker.ts"
import { argumentsOf, environmentOf, executable, workingDirectory } from "./workerCommand.ts"
import * as WorkerSources from "./workerSources.ts"

export interface Events {
  readonly onMessage: (message: CallResponse<never> | Started) => void
  readonly onProgress: (progress: Progress) => void
  /** The last event. `cause` is the signal or exit code, and the error that the process printed. */
  readonly onExit: (cause: string) => void
}

export interface WorkerProcess {
  readonly send: (calls: ReadonlyArray<CallRequest>) => void
  /** Kills the process if it is still running this call. */
  readonly killDuring: (id: number) => void
  readonly kill: () => void
  /**
   * Sets whether calls are in flight. If so, the process reports its progress, and keeps the node's event loop alive.
   */
  readonly keepAlive: (isKept: boolean) => void
}

/** The number of characters kept from the standard error of a worker. */
const maxErrorOutput = 4096

/** On Bun, standard error has the methods of a socket, but not its class. */
const isSocket = (stream: unknown): stream is Socket => stream instanceof Readable && "unref" in stream

/** Returns undefined if the process could not be started, for example at the limit of open files. */
const socketOf = (child: ChildProcess, descriptor: number): Socket | undefined => {
  const socket: unknown = child.stdio?.at(descriptor)
  if (!isSocket(socket)) return undefined
  // Ignore socket errors. A write fails if the process has exited, and `onExit` reports that.
  socket.on("error", () => {}).unref()
  return socket
}

/** Decodes a worker's messages, and reassembles the results that arrive in batches. */
const receive = (socket: Socket, onMessage: Events["onMessage"]): void => {
  // Use the real event loop even in a simulation, because the socket is not simulated.
  const dispatcher = new MixedScheduler().makeDispatcher()
  let rows: Array<Row> | undefined
  const handle = (message: CallResponse<never> | Started | RowBatches.RowBatch, attachment?: Attachment): void => {
    if ("rowsOf" in message) {
      rows ??= []
      for (const row of message.rows) rows.push(row)
      socket.pause()
      dispatcher.scheduleTask(() => socket.resume(), 0)
      return
    }
    // The caller of `WorkerClient.send` states the type of a response's value.
    if (attachment !== undefined) return onMessage({ ...message, value: attachment as never })
    const received = rows
    rows = undefined
    if (received === undefined || !("value" in message)) return onMessage(message)
    onMessage({ ...message, value: RowBatches.join(message.value, received) })
  }
  const decode = Frames.decoder<ReadonlyArray<Parameters<typeof handle>[0]>>((messages, attachment) => {
    for (const message of messages) handle(message, attachment)
  })
  socket.on("data", decode)
}

/** Sends the calls in one frame, unless one has an attachment. */
const send = (socket: Socket, requests: ReadonlyArray<CallRequest>): void => {
  if (!requests.some(({ args }) => args[0] instanceof Attachment)) return void socket.write(Frames.encode(requests))
  socket.cork()
  for (const request of requests) {
    const [first] = request.args
    const buffers = first instanceof Attachment
      ? Frames.encodeWith([{ ...request, args: [] }], first)
      : [Frames.encode([request])]
    for (const buffer of buffers) socket.write(buffer)
  }
  socket.uncork()
}

/** The interval between the watchdog's reports, in milliseconds. */
const reportInterval = 50

/**
 * Requests reports while the process is busy, so that the watchdog of an idle process never wakes. Returns the function
 * that sets whether it is busy.
 */
const requestReports = (watchdog: Socket | undefined): (isBusy: boolean) => void => {
  let isBusy = false
  let isRunning = false
  const request = Effect.sync(() => {
    if (isBusy) watchdog?.write("\n")
    else isRunning = false
  })
  const step = Effect.delay(request, reportInterval)
  const requests = Effect.whileLoop({ while: () => isRunning, body: () => step, step: () => {} })
  return (value) => {
    isBusy = value
    if (!isBusy || isRunning) return
    isRunning = true
    // A root fiber has the system clock, as the process does. It ends within one interval of the last call.
    Effect.runFork(requests)
  }
}

export const start = (role: Role, { onExit, onMessage, onProgress }: Events): WorkerProcess => {
  const input = WorkerSources.get()
  const child = spawn(executable(), [...argumentsOf(role), sqliteVersion, JSON.stringify(role)], {
    cwd: workingDirectory(),
    env: environmentOf(role.file, process.env),
    // Start a new process group, so that Ctrl-C cannot kill the worker before it has installed its signal handlers.
    detached: true,
    windowsHide: true,
    stdio: ["pipe", "ignore", "pipe", "pipe", "pipe", "pipe", "pipe"]
  })
  child.stdin?.on("error", () => {}).end(input)
  const errors = socketOf(child, 2)
  const calls = socketOf(child, Frames.descriptors.calls)
  const responses = socketOf(child, Frames.descriptors.responses)
  const kills = socketOf(child, Frames.descriptors.kills)
  const progress = socketOf(child, Frames.descriptors.progress)
  const setBusy = requestReports(kills)
  // A new process gets the calls of its predecessor.
  setBusy(true)
  let errorOutput = ""
  errors?.on("data", (chunk) => errorOutput = `${errorOutput}${chunk}`.slice(0, maxErrorOutput))
  if (responses !== undefined) receive(responses, onMessage)
  if (progress !== undefined) {
    createInterface({ input: progress }).on("line", (line) => onProgress(JSON.parse(line))).on("error", () => {})
  }
  child.on("error", (error) => errorOutput = `Error: ${error.message}`)
  // After `exit`, keep the event loop alive until `close`, which fires once the last response has been read.
  child.on("exit", () => [errors, calls, responses, kills, progress].forEach((socket) => socket?.ref()))
  child.on("close", (code, signal) => {
    setBusy(false)
    const [error] = /^.*\b\w*error\b[ :].*$/im.exec(errorOutput) ?? []
    onExit(`${signal ?? `exit code ${code}`}${error === undefined ? "" : `, ${error}`}`)
  })
  return {
    send: (requests) => calls && send(calls, requests),
    killDuring: (id) => void kills?.write(`${id}\n`),
    kill: () => {
      child.ref()
      child.kill("SIGKILL")
    },
    keepAlive: (isKept) => {
      setBusy(isKept)
      if (isKept) child.ref()
      else child.unref()
    }
  }
}
