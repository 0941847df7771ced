/**
 * Lets databases share threads. A suite opens hundreds of databases one after the other, and to start a thread takes
 * longer than most of its cases.
 */
import { Effect, Layer } from "effect"
import { Databases, inThreads, Thread } from "../src/internal/sqlite/database.ts"

const idle: Array<Thread> = []

const borrowed = Effect.acquireRelease(
  Effect.sync(() => idle.pop() ?? new Thread()),
  (thread) => Effect.sync(() => void idle.push(thread))
)

/** The threads do not keep the process alive, and end with it. */
export const idleThreads: Layer.Layer<never> = Layer.succeed(Databases, inThreads(borrowed))
