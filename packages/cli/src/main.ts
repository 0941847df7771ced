#!/usr/bin/env node
/** The entry point of the `effect-raft` executable. */
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import * as NodeServices from "@effect/platform-node/NodeServices"
import * as Effect from "effect/Effect"
import { run } from "./Program.ts"

/** The first error writing to stdout, such as a full disk. */
let writeError: Error | undefined
process.stderr.on("error", () => {})
process.stdout.on("error", (error: NodeJS.ErrnoException) => {
  // EPIPE is not a failure: a reader such as `head` may exit early.
  if (error.code === "EPIPE" || writeError !== undefined) return
  writeError = error
  process.stderr.write(`failed to write output: ${error.message}\n`)
  if (process.exitCode === undefined || process.exitCode === 0) process.exitCode = 1
})

const program = Effect.map(run(process.argv.slice(2)), (code) => {
  process.exitCode = code === 0 && writeError !== undefined ? 1 : code
  // This command imports the application's modules, whose timers and connections would keep the process alive.
  if (process.argv[2] === "rehearse") process.stdout.write("", () => process.stderr.write("", () => process.exit()))
})

NodeRuntime.runMain(Effect.provide(program, NodeServices.layer))
