/** Runs the demo as a child process. */
import { Effect } from "effect"
import { freePorts } from "../../../test/fixtures/freePorts.ts"
import { temporaryDirectory } from "../../../test/fixtures/temporaryDirectory.ts"
import * as Program from "./Program.ts"

/** Runs `start`, and returns the addresses of the dashboard and the nodes. */
export const start = Effect.gen(function*() {
  const directory = yield* temporaryDirectory
  const [port = 0] = yield* freePorts(7)
  const ports = ["--raft-port", String(port), "--http-port", String(port + 4)]
  const program = yield* Program.run("start", "--data", directory, ...ports)
  yield* Effect.addFinalizer(() => program.stop("SIGINT"))
  yield* program.awaitOutput("Ctrl-C")
  const nodes = [4, 5, 6].map((i) => `127.0.0.1:${port + i}`)
  return { page: `127.0.0.1:${port + 3}`, nodes, program }
})
