/** Runs benchmark processes. Each prints its results as JSON lines, and is stopped when it is done or times out. */
import { type ChildProcess, spawn } from "node:child_process"
import { createInterface } from "node:readline"

export interface Command {
  readonly program: string
  readonly args: ReadonlyArray<string>
}

/** Runs a TypeScript source file directly. */
export const node = (path: string, args: ReadonlyArray<string>, flags: ReadonlyArray<string> = []): Command => ({
  program: process.execPath,
  args: [...flags, path, ...args]
})

const running = new Set<ChildProcess>()
process.once("exit", () => {
  for (const child of running) child.kill("SIGKILL")
})

/** The number of characters of diagnostic output to keep. */
const maxDiagnostics = 4096

/** A running process. */
export interface Program {
  readonly child: ChildProcess
  /** Its latest output other than results. */
  readonly diagnostics: () => string
  readonly ended: Promise<void>
}

export const start = ({ args, program }: Command, onLine: (line: string) => void): Program => {
  const child = spawn(program, args, { stdio: ["pipe", "pipe", "pipe"] })
  running.add(child)
  // An exit is detected through the exit code.
  child.stdin.on("error", () => {})
  let diagnostics = ""
  const capture = (text: string) => {
    diagnostics = (diagnostics + text).slice(-maxDiagnostics)
  }
  child.stderr.setEncoding("utf8").on("data", capture)
  // Effect logs to stdout, including the cause of a failure.
  createInterface({ input: child.stdout }).on(
    "line",
    (line) => line.startsWith("{") ? onLine(line) : capture(`${line}\n`)
  )
  const ended = new Promise<void>((resolve) => {
    child.once("error", (error) => {
      diagnostics += error.message
      running.delete(child)
      resolve()
    })
    child.once("close", () => {
      running.delete(child)
      resolve()
    })
  })
  return { child, diagnostics: () => diagnostics, ended }
}

/** How long a process has to exit after SIGTERM. */
const stopTimeout = 10_000

/** Sends SIGTERM, and SIGKILL after the timeout. */
export const stop = async ({ child, ended }: Program): Promise<void> => {
  if (child.exitCode !== null || child.signalCode !== null) return
  child.kill("SIGTERM")
  const timer = setTimeout(() => child.kill("SIGKILL"), stopTimeout)
  await ended
  clearTimeout(timer)
}

/** A process that has printed its first line, and responds to each input line with one output line. */
export interface Session {
  readonly first: string
  readonly pid: number
  readonly request: (line: string) => Promise<string>
}

/** Runs a process during `body`. Fails if it exits, or prints nothing for `milliseconds`. */
export const use = async <A>(command: Command, milliseconds: number, body: (session: Session) => Promise<A>) => {
  let onLine: (line: string) => void = () => {}
  const program = start(command, (text) => onLine(text))
  const next = async (): Promise<string> => {
    const output = new Promise<string>((resolve) => {
      onLine = resolve
    })
    const timer = setTimeout(() => program.child.kill("SIGKILL"), milliseconds)
    const line = await Promise.race([output, program.ended])
    clearTimeout(timer)
    if (line === undefined) throw new Error(`${command.program} printed nothing. ${program.diagnostics()}`)
    return line
  }
  const request = (line: string) => {
    program.child.stdin?.write(`${line}\n`)
    return next()
  }
  try {
    return await body({ first: await next(), pid: program.child.pid ?? 0, request })
  } finally {
    await stop(program)
  }
}

/** Runs a process until it prints a line. */
export const line = (command: Command, milliseconds: number): Promise<string> =>
  use(command, milliseconds, ({ first }) => Promise.resolve(first))

/** Runs a process to completion and returns its lines. Fails unless there are exactly `count`. */
export const lines = async (command: Command, count: number, milliseconds: number): Promise<ReadonlyArray<string>> => {
  const output: Array<string> = []
  const program = start(command, (text) => void output.push(text))
  const timer = setTimeout(() => program.child.kill("SIGKILL"), milliseconds)
  await program.ended
  clearTimeout(timer)
  if (output.length !== count) {
    throw new Error(`${command.program} printed ${output.length} lines. ${program.diagnostics()}`)
  }
  return output
}
