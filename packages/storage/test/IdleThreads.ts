/**
 * A pool of database worker threads. A suite opens hundreds of databases in sequence, and starting a thread takes
 * longer than most test cases.
 */
import { Effect, Layer } from "effect"
import { Databases, inThreads, Thread } from "../src/internal/sqlite/database.ts"

const idle: Array<Thread> = []

const borrowed = Effect.acquireRelease(
  Effect.sync(() => idle.pop() ?? new Thread()),
  (thread) => Effect.sync(() => void idle.push(thread))
)

/** The threads do not keep the process alive, and exit with it. */
export const idleThreads: Layer.Layer<never> = Layer.succeed(Databases, inThreads(borrowed))
