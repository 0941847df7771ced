/** One operating system process that runs `worker.ts`. */
import { MixedScheduler } from "effect/Scheduler"
import { type ChildProcess, spawn } from "node:child_process"
import { Socket } from "node:net"
import { basename, dirname, extname } from "node:path"
import { createInterface } from "node:readline"
import { fileURLToPath } from "node:url"
import type { Row } from "../protocol/statement.ts"
import * as Frames from "./frames.ts"
import * as RowBatches from "./rowBatches.ts"
import type { Progress } from "./watchdog.ts"
import type { CallRequest, CallResponse, Role, Started } from "./worker.ts"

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
  /** Sets whether the process keeps the node's event loop alive. */
  readonly keepAlive: (isKept: boolean) => void
}

/** The worker file has this file's extension: `.ts` in the sources, `.js` in the published package. */
const workerUrl = new URL(`./worker${extname(import.meta.url)}`, import.meta.url)

/** In a bundle, the worker file is missing, or is a file of the application that has the same name. */
const isBundled = !basename(import.meta.url).startsWith("workerProcess.")

const bundled = "@effect-raft/sql cannot be bundled, because it starts child processes from its own files. " +
  "Keep it external, for example with esbuild's --packages=external"

/** A worker inherits only heap and module resolution flags. Flags such as `--test` or `-e` would run other code. */
const inheritedFlag = /^--(?:max[-_]old[-_]space[-_]size(?:-percentage)?=|conditions=|preserve-symlinks)/

/**
 * The flags to remove from `NODE_OPTIONS`. With them, a worker would compete for the debugger's port or wait for a
 * debugger.
 */
const debuggerFlags = /(?<=^|\s)--(?:inspect|debug-port)\S*(?:\s+[^-\s]\S*)?/g

/** The environment of a worker. SQLite's temporary files go in the database's directory, which is writable. */
export const environmentOf = (file: string, parent: NodeJS.ProcessEnv): NodeJS.ProcessEnv => ({
  ...parent,
  NODE_OPTIONS: parent["NODE_OPTIONS"]?.replaceAll(debuggerFlags, ""),
  ELECTRON_RUN_AS_NODE: "1",
  [process.platform === "win32" ? "TMP" : "SQLITE_TMPDIR"]: parent["SQLITE_TMPDIR"] ?? dirname(file)
})

/** A worker with a large heap must not get this flag, which overrides `--max-old-space-size` regardless of order. */
const percentageFlag = /--max[-_]old[-_]space[-_]size[-_]percentage[=\s]+[^\s"]+/g

const optionsOf = ({ file, largeHeap }: Role) => {
  const flags = [...process.execArgv.filter((flag) => inheritedFlag.test(flag)), "--no-warnings"]
  const env = environmentOf(file, process.env)
  if (largeHeap === undefined) return { flags, env }
  const limit = `--max-old-space-size=${largeHeap.megabytes}`
  return {
    flags: [...flags.map((flag) => flag.replaceAll(percentageFlag, limit)), limit],
    env: { ...env, NODE_OPTIONS: env["NODE_OPTIONS"]?.replaceAll(percentageFlag, limit) }
  }
}

/** The number of characters kept from the standard error of a worker. */
const maxErrorOutput = 4096

/** Returns undefined if the process could not be started, for example at the limit of open files. */
const socketOf = (child: ChildProcess, descriptor: number): Socket | undefined => {
  const socket: unknown = child.stdio?.at(descriptor)
  // Ignore socket errors. A write fails if the process has exited, and `onExit` reports that.
  return socket instanceof Socket ? socket.on("error", () => {}).unref() : undefined
}

/** Decodes a worker's messages, and reassembles the results that arrive in batches. */
const receive = (socket: Socket, onMessage: Events["onMessage"]): void => {
  // Use the real event loop even in a simulation, because the socket is not simulated.
  const dispatcher = new MixedScheduler().makeDispatcher()
  let rows: Array<Row> | undefined
  const handle = (message: CallResponse<never> | Started | RowBatches.RowBatch): void => {
    if ("rowsOf" in message) {
      rows ??= []
      for (const row of message.rows) rows.push(row)
      socket.pause()
      dispatcher.scheduleTask(() => socket.resume(), 0)
      return
    }
    const received = rows
    rows = undefined
    if (received === undefined || !("value" in message)) return onMessage(message)
    onMessage({ ...message, value: RowBatches.join(message.value, received) })
  }
  socket.on("data", Frames.decoder<ReadonlyArray<Parameters<typeof handle>[0]>>((all) => all.forEach(handle)))
}

export const start = (role: Role, { onExit, onMessage, onProgress }: Events): WorkerProcess => {
  if (isBundled) throw new Error(bundled)
  const { env, flags } = optionsOf(role)
  const child = spawn(process.execPath, [...flags, fileURLToPath(workerUrl), JSON.stringify(role)], {
    env,
    // Start a new process group, so that Ctrl-C cannot kill the worker before it has installed its signal handlers.
    detached: true,
    windowsHide: true,
    stdio: ["ignore", "ignore", "pipe", "pipe", "pipe", "pipe"]
  })
  const errors = socketOf(child, 2)
  const calls = socketOf(child, Frames.descriptors.calls)
  const responses = socketOf(child, Frames.descriptors.responses)
  const watchdog = socketOf(child, Frames.descriptors.watchdog)
  let errorOutput = ""
  errors?.on("data", (chunk) => errorOutput = `${errorOutput}${chunk}`.slice(0, maxErrorOutput))
  if (responses !== undefined) receive(responses, onMessage)
  if (watchdog !== undefined) {
    createInterface({ input: watchdog }).on("line", (line) => onProgress(JSON.parse(line))).on("error", () => {})
  }
  child.on("error", (error) => errorOutput = `Error: ${error.message}`)
  // After `exit`, keep the event loop alive until `close`, which fires once the last response has been read.
  child.on("exit", () => [errors, calls, responses, watchdog].forEach((socket) => socket?.ref()))
  child.on("close", (code, signal) => {
    const [error] = /^.*\b\w*error\b[ :].*$/im.exec(errorOutput) ?? []
    onExit(`${signal ?? `exit code ${code}`}${error === undefined ? "" : `, ${error}`}`)
  })
  return {
    send: (requests) => void calls?.write(Frames.encode(requests)),
    killDuring: (id) => void watchdog?.write(`${id}\n`),
    kill: () => {
      child.ref()
      child.kill("SIGKILL")
    },
    keepAlive: (isKept) => isKept ? child.ref() : child.unref()
  }
}
