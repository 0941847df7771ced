/**
 * Loads a public module of `@effect-raft/sql` or `@effect-raft/stores` on demand. Both are optional peer dependencies,
 * and need newer versions of Node or Effect than the CLI does. The CLI may therefore import only their types
 * statically. The published executable contains both packages, but a program that imports the CLI's modules may lack
 * them.
 */
import * as Realms from "effect-raft/shared/Realms"
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import { type Failure, nothingChanged } from "./terminal/failure.ts"

export class NotLoaded extends Data.TaggedError("NotLoaded")<{ readonly message: string }> {}

/** Runs a dynamic import, such as `() => import("@effect-raft/sql/SqlFile")`, for a check that a command can omit. */
export const tryLoad = <Module>(importModule: () => Promise<Module>, name = "sql"): Effect.Effect<Module, NotLoaded> =>
  Effect.tryPromise({
    try: importModule,
    catch: (cause) => {
      const [firstLine] = Realms.messageOf(cause).split("\n")
      return new NotLoaded({ message: `@effect-raft/${name} could not be loaded: ${firstLine}` })
    }
  })

/** Loads a module that the command needs before it changes anything. */
export const load = <Module>(importModule: () => Promise<Module>, name?: string): Effect.Effect<Module, Failure> =>
  Effect.mapError(tryLoad(importModule, name), ({ message }) => nothingChanged(message))
