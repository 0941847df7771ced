/**
 * Tells a list or an object from the variables of other programs. The environment splits its names at underscores, so
 * `RAFT_CLUSTER_SERVICE_HOST` looks like a field of `RAFT_CLUSTER`. Unlike a field, it also exists under its whole
 * name.
 */
import type * as ConfigProvider from "effect/ConfigProvider"
import * as Effect from "effect/Effect"
import type { Load } from "./fallbackProviders.ts"

/** Whether the value at `path` is a field, and not a variable whose name the environment has split. */
export const isField = Effect.fnUntraced(function*(load: Load, path: ConfigProvider.Path) {
  return (yield* load(path))?.value !== undefined && (yield* load([path.join("_")])) === undefined
})

/** Returns the path of one value at or below `path`. */
const findValue = (load: Load, path: ConfigProvider.Path): Effect.Effect<ConfigProvider.Path> =>
  Effect.flatMap(load(path), (node) => {
    if (node === undefined || node._tag === "Value" || node.value !== undefined) return Effect.succeed(path)
    const [key] = node._tag === "Array" ? [node.length - 1] : node.keys
    return key === undefined ? Effect.succeed(path) : findValue(load, [...path, key])
  })

/** Whether `path` holds a list. Kubernetes's `RAFT_CLUSTER_0_SERVICE_HOST` only looks like a list of objects. */
export const isList = Effect.fnUntraced(function*(load: Load, path: ConfigProvider.Path) {
  const node = yield* load(path)
  if (node?._tag !== "Array") return false
  if (node.length === 0) return true
  const sample = yield* findValue(load, path)
  return sample.length === path.length + 1 || (yield* isField(load, sample))
})
