/**
 * Programs that measure: each prints its figures as lines of JSON, and is ended when it has, or when its time is over.
 */
import { type ChildProcess, spawn } from "node:child_process"
import { createInterface } from "node:readline"

export interface Command {
  readonly program: string
  readonly args: ReadonlyArray<string>
}

/** Source files of ours run as they are. */
export const node = (path: string, args: ReadonlyArray<string>, flags: ReadonlyArray<string> = []): Command => ({
  program: process.execPath,
  args: [...flags, path, ...args]
})

const running = new Set<ChildProcess>()
process.once("exit", () => {
  for (const child of running) child.kill("SIGKILL")
})

/** How much of what a program complains about is kept. */
const maxComplaint = 4096

/** A program that is under way. */
export interface Program {
  readonly child: ChildProcess
  /** What it last said that is no figure. */
  readonly complaint: () => string
  readonly ended: Promise<void>
}

export const start = ({ args, program }: Command, onLine: (line: string) => void): Program => {
  const child = spawn(program, args, { stdio: ["pipe", "pipe", "pipe"] })
  running.add(child)
  // Its end is noticed by its exit code.
  child.stdin.on("error", () => {})
  let complaint = ""
  const complain = (text: string) => {
    complaint = (complaint + text).slice(-maxComplaint)
  }
  child.stderr.setEncoding("utf8").on("data", complain)
  // Effect logs to stdout, also why a program has failed.
  createInterface({ input: child.stdout }).on(
    "line",
    (line) => line.startsWith("{") ? onLine(line) : complain(`${line}\n`)
  )
  const ended = new Promise<void>((resolve) => {
    child.once("error", (error) => {
      complaint += error.message
      running.delete(child)
      resolve()
    })
    child.once("close", () => {
      running.delete(child)
      resolve()
    })
  })
  return { child, complaint: () => complaint, ended }
}

/** How long a program may take to end by itself. */
const patience = 10_000

/** Asks it to end, and makes it when it does not. */
export const stop = async ({ child, ended }: Program): Promise<void> => {
  if (child.exitCode !== null || child.signalCode !== null) return
  child.kill("SIGTERM")
  const late = setTimeout(() => child.kill("SIGKILL"), patience)
  await ended
  clearTimeout(late)
}

/** A program that has said its first line, and answers each line with another one. */
export interface Dialogue {
  readonly first: string
  readonly pid: number
  readonly ask: (line: string) => Promise<string>
}

/** Runs a program for as long as it is used. Fails if it ends, or is silent for so many milliseconds. */
export const use = async <A>(command: Command, milliseconds: number, body: (dialogue: Dialogue) => Promise<A>) => {
  let say: (line: string) => void = () => {}
  const program = start(command, (text) => say(text))
  const next = async (): Promise<string> => {
    const said = new Promise<string>((resolve) => {
      say = resolve
    })
    const late = setTimeout(() => program.child.kill("SIGKILL"), milliseconds)
    const line = await Promise.race([said, program.ended])
    clearTimeout(late)
    if (line === undefined) throw new Error(`${command.program} said nothing. ${program.complaint()}`)
    return line
  }
  const ask = (line: string) => {
    program.child.stdin?.write(`${line}\n`)
    return next()
  }
  try {
    return await body({ first: await next(), pid: program.child.pid ?? 0, ask })
  } finally {
    await stop(program)
  }
}

/** Runs a program until it has said a line. */
export const line = (command: Command, milliseconds: number): Promise<string> =>
  use(command, milliseconds, ({ first }) => Promise.resolve(first))

/** Runs a program to its end, and returns its lines; fails if it says more or fewer than `count`. */
export const lines = async (command: Command, count: number, milliseconds: number): Promise<ReadonlyArray<string>> => {
  const said: Array<string> = []
  const program = start(command, (text) => void said.push(text))
  const late = setTimeout(() => program.child.kill("SIGKILL"), milliseconds)
  await program.ended
  clearTimeout(late)
  if (said.length !== count) throw new Error(`${command.program} said ${said.length} lines. ${program.complaint()}`)
  return said
}
