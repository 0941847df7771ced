/**
 * Loads a public module of `@effect-raft/sql` on demand. The package is an optional peer dependency, and needs newer
 * versions of Node and Effect than the CLI does. The CLI may therefore import only its types statically.
 */
import * as Effect from "effect/Effect"
import { type Failure, nothingChanged } from "../terminal/failure.ts"

/** Runs a dynamic import, such as `() => import("@effect-raft/sql/SqlFile")`. */
export const load = <Module>(importModule: () => Promise<Module>): Effect.Effect<Module, Failure> =>
  Effect.tryPromise({
    try: importModule,
    catch: (cause) => {
      const [firstLine] = String(cause instanceof Error ? cause.message : cause).split("\n")
      return nothingChanged(`this command requires @effect-raft/sql to be installed: ${firstLine}`)
    }
  })
