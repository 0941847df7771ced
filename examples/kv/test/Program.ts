/** Runs the application as a child process. */
import { Effect } from "effect"
import { type ChildProcess, spawn } from "node:child_process"
import { mkdtemp, rm } from "node:fs/promises"
import { createServer } from "node:net"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { programOf, sources } from "../../../test/fixtures/programs.ts"

const main = programOf("kv")

export interface Program {
  readonly process: ChildProcess
  /** The output so far. */
  readonly stdout: () => string
  readonly stderr: () => string
  /** Waits for the exit code, or the signal that killed the process. */
  readonly ended: Effect.Effect<number | string | null>
}

/** Runs the application, and kills it when the scope closes. */
export const run = (...args: ReadonlyArray<string>) => runCommand(process.execPath, main, ...args)

/** Like `run`, but from the sources. */
export const runSources = (...args: ReadonlyArray<string>) => runCommand(process.execPath, sources.kv, ...args)

/** Like `run`, with a limit on open file descriptors. */
export const runWithFiles = (maxFiles: number, ...args: ReadonlyArray<string>) =>
  runCommand("sh", "-c", `ulimit -n ${maxFiles}; exec "$@"`, "sh", process.execPath, main, ...args)

/** Like `run`, with an environment variable given as `NAME=value`. */
export const runWith = (variable: string, ...args: ReadonlyArray<string>) =>
  runCommand("env", variable, process.execPath, main, ...args)

const runCommand = (program: string, ...args: ReadonlyArray<string>) =>
  Effect.acquireRelease(
    Effect.sync(() => launch(program, args)),
    ({ process }) => Effect.sync(() => void process.kill("SIGKILL"))
  )

const launch = (program: string, args: ReadonlyArray<string>): Program => {
  const child = spawn(program, args, { stdio: ["ignore", "pipe", "pipe"] })
  let stdout = ""
  let stderr = ""
  child.stdout.setEncoding("utf8").on("data", (chunk: string) => {
    stdout += chunk
  })
  child.stderr.setEncoding("utf8").on("data", (chunk: string) => {
    stderr += chunk
  })
  const end = new Promise<number | string | null>((resolve) => {
    child.once("close", (code, signal) => resolve(code ?? signal))
  })
  return { process: child, stdout: () => stdout, stderr: () => stderr, ended: Effect.promise(() => end) }
}

export const temporaryDirectory = Effect.acquireRelease(
  Effect.promise(() => mkdtemp(join(tmpdir(), "kv-"))),
  (directory) => Effect.promise(() => rm(directory, { recursive: true, force: true }))
)

/** Occupies a local port until the scope closes. */
export const takePort = Effect.acquireRelease(
  Effect.callback<ReturnType<typeof createServer>>((resume) => {
    const server = createServer()
    server.listen(0, "127.0.0.1", () => resume(Effect.succeed(server)))
  }),
  (server) => Effect.callback<void>((resume) => void server.close(() => resume(Effect.void)))
).pipe(Effect.map((server) => {
  const address = server.address()
  return typeof address === "object" && address !== null ? address.port : 0
}))
