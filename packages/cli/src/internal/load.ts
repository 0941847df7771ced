/**
 * Loads a public module of `@effect-raft/sql` or `@effect-raft/stores` on demand. Both are optional peer dependencies,
 * and need newer versions of Node or Effect than the CLI does. The CLI may therefore import only their types
 * statically. The published executable contains both packages, but a program that imports the CLI's modules may lack
 * them.
 */
import * as Effect from "effect/Effect"
import { type Failure, nothingChanged } from "./terminal/failure.ts"

/** Runs a dynamic import, such as `() => import("@effect-raft/sql/SqlFile")`. */
export const load = <Module>(importModule: () => Promise<Module>, name = "sql"): Effect.Effect<Module, Failure> =>
  Effect.tryPromise({
    try: importModule,
    catch: (cause) => {
      const [firstLine] = String(cause instanceof Error ? cause.message : cause).split("\n")
      return nothingChanged(`this command requires @effect-raft/${name} to be installed: ${firstLine}`)
    }
  })
