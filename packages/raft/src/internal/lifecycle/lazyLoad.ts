/**
 * Loads the driver lazily, when the first node starts.
 *
 * A browser client imports the same service definition as the nodes, but runs no node. Only this `import()` references
 * the driver, so a bundler puts it in a chunk that the browser never loads.
 */
import * as Effect from "effect/Effect"
import type * as StartNode from "./startNode.ts"

let loaded: typeof StartNode | undefined

/** Registers an already loaded driver, so that `load` skips the `import()`. */
export const provide = (driver: typeof StartNode): void => {
  loaded = driver
}

export const load: Effect.Effect<typeof StartNode> = Effect.suspend(() =>
  loaded === undefined ? Effect.promise(() => import("./startNode.ts")) : Effect.succeed(loaded)
)
