/**
 * Runs a node in a child process, which is stopped when the scope closes.
 *
 * The child has its own process group, so Ctrl-C reaches only the parent, which then stops its children. If the parent
 * is killed, the IPC channel closes and the child shuts down.
 */
import { Deferred, Effect } from "effect"
import { type ChildProcess, spawn } from "node:child_process"
import { join } from "node:path"
import { createInterface } from "node:readline"
import type { Readable } from "node:stream"

export interface Child {
  readonly id: string
  /** Waits until the node serves requests. Fails if the process exits first. */
  readonly ready: Effect.Effect<void, Ended>
  /** Waits until the process exits. */
  readonly ended: Effect.Effect<Ended>
  /** Sends a signal to the process. */
  readonly signal: (name: NodeJS.Signals) => void
}

export interface Ended {
  readonly id: string
  /** The exit code, or the signal that killed the process. */
  readonly outcome: number | string
  /** The stderr lines from before the node was ready. The parent prints later lines immediately. */
  readonly lines: ReadonlyArray<string>
}

/** How long a child has to shut down before the parent kills it. */
const shutdownTimeout = "5 seconds"

/** The entry point of this application, as source or as a bundle. */
const main = process.argv[1] ?? join(import.meta.dirname, "main.ts")

/** Starts this application as a child process with the given arguments. */
export const start = Effect.fnUntraced(function*(id: string, args: ReadonlyArray<string>) {
  const child = yield* Effect.acquireRelease(Effect.sync(() => launch(args)), stop)
  const lines: Array<string> = []
  const ready = Deferred.makeUnsafe<void>()
  const forward = (line: string) => void process.stderr.write(`${id}: ${line}\n`)
  onLine(child.stdout, () => Deferred.doneUnsafe(ready, Effect.void))
  onLine(child.stderr, (line) => Deferred.isDoneUnsafe(ready) ? forward(line) : lines.push(line))
  // `spawn` emits this event if the process cannot be started.
  child.on("error", (error) => lines.push(error.message))
  const end = Effect.map(ended(child), (outcome): Ended => {
    const wasReady = Deferred.isDoneUnsafe(ready)
    return { id, outcome, lines: wasReady ? [] : lines }
  })
  const node: Child = {
    id,
    ready: Effect.raceFirst(Deferred.await(ready), Effect.flip(end)),
    ended: end,
    signal: (name) => void child.kill(name)
  }
  return node
})

const launch = (args: ReadonlyArray<string>): ChildProcess =>
  spawn(process.execPath, [main, ...args], { detached: true, stdio: ["ignore", "pipe", "pipe", "ipc"] })

const onLine = (input: Readable | null, listener: (line: string) => void) => {
  if (input !== null) createInterface({ input }).on("line", listener)
}

const hasEnded = (child: ChildProcess) =>
  child.pid === undefined || child.exitCode !== null || child.signalCode !== null

const outcome = ({ exitCode, signalCode }: ChildProcess): number | string => exitCode ?? signalCode ?? 1

/** Waits for `close` rather than `exit`, so that all output has been read. */
const ended = (child: ChildProcess): Effect.Effect<number | string> =>
  Effect.callback((resume) => {
    if (hasEnded(child)) return resume(Effect.succeed(outcome(child)))
    const onClose = () => resume(Effect.succeed(outcome(child)))
    child.once("close", onClose)
    return Effect.sync(() => child.off("close", onClose))
  })

const stop = (child: ChildProcess) =>
  Effect.suspend(() => {
    if (hasEnded(child)) return Effect.void
    child.kill("SIGTERM")
    // A paused process does not handle the signal until it is resumed.
    child.kill("SIGCONT")
    return Effect.timeoutOrElse(Effect.interruptible(ended(child)), {
      duration: shutdownTimeout,
      orElse: () => Effect.sync(() => void child.kill("SIGKILL"))
    })
  })
