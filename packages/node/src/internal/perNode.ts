/**
 * Memoizes a layer for each node.
 *
 * Effect builds a layer once, whatever it is provided with. A test that gives one `serve` the settings of three nodes
 * would therefore get the first node three times, and one that gives it another storage would get the running node.
 */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"

/** Builds one layer for each value of the service. */
export const by = <S extends object, I, A, E, R>(
  service: Effect.Effect<S, never, I>,
  make: (value: S) => Layer.Layer<A, E, R>
): Layer.Layer<A, E, R | I> => {
  const layers = new WeakMap<S, Layer.Layer<A, E, R>>()
  return Layer.fromBuild((memoMap, scope) =>
    Effect.flatMap(service, (value) => Layer.buildWithMemoMap(layers.getOrInsertComputed(value, make), memoMap, scope))
  )
}
