/**
 * Loads the driver once a node starts.
 *
 * A page in a browser imports the same service as the nodes, but runs no node. So only this `import()` refers to the
 * driver, and a bundler puts it into a file that the page never loads.
 */
import * as Effect from "effect/Effect"
import type * as StartNode from "./startNode.ts"

let loaded: typeof StartNode | undefined

/** Saves the first node the `import()`. */
export const provide = (driver: typeof StartNode): void => {
  loaded = driver
}

export const load: Effect.Effect<typeof StartNode> = Effect.suspend(() =>
  loaded === undefined ? Effect.promise(() => import("./startNode.ts")) : Effect.succeed(loaded)
)
