/** Runs an application's code, and its own installation of the library, in the CLI's process. */
import type { Progress, Report } from "effect-raft/integration/Rehearse"
import * as Effect from "effect/Effect"
import { createRequire } from "node:module"
import { pathToFileURL } from "node:url"
import { cannotRun, messageOf } from "./cannotRun.ts"
import type { Services } from "./exportedServices.ts"
import type { Module } from "./modules.ts"

export type Source = { readonly directory: string } | { readonly backup: string }

/** `Rehearsal.run` of `@effect-raft/node`, on which the CLI does not depend. */
type Run = (
  before: Services["layers"],
  after: Services["layers"],
  options: Source & { readonly onProgress: (progress: Progress) => void }
) => Effect.Effect<Report, Error>

/** Loads the application's `Rehearsal.run`, because only the copy of the core that defined a service can host it. */
export const loadRehearsal = ({ file, label }: Module) =>
  Effect.tryPromise({
    try: async () => {
      const require = createRequire(file)
      const load = (name: string) => import(pathToFileURL(require.resolve(name)).href)
      const { run }: { readonly run: Run } = await load("@effect-raft/node/Rehearsal")
      const { runPromise }: typeof Effect = await load("effect/Effect")
      return (...args: Parameters<Run>) =>
        Effect.tryPromise({ try: (signal) => runPromise(run(...args), { signal }), catch: messageOf })
    },
    catch: (cause) =>
      cannotRun(
        `the package of ${label} must have @effect-raft/node 0.10.0 or later installed: ${
          messageOf(cause).split("\n")[0]
        }`
      )
  })

const onEarlyExit = () => {
  const { code, sentence } = cannotRun("the application's code ended the process")
  process.stderr.write(`${sentence}\n`)
  process.exitCode = code
}

/** Until the scope closes, the application prints to stderr, and cannot choose the exit code. */
export const contain = Effect.acquireRelease(
  Effect.sync(() => {
    const write = process.stdout.write.bind(process.stdout)
    process.stdout.write = process.stderr.write.bind(process.stderr)
    process.on("exit", onEarlyExit)
    return write
  }),
  (write) =>
    Effect.sync(() => {
      process.stdout.write = write
      process.off("exit", onEarlyExit)
    })
)
