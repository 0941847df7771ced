/**
 * Counts the subscriptions of a `Reactivity` by key. The service does not expose them, and the application shares the
 * instance, so its three subscribing methods are wrapped in place.
 */
import * as Effect from "effect/Effect"
import type { Reactivity } from "effect/reactivity/Reactivity"
import * as Stream from "effect/Stream"

/** The number of subscriptions to each key that has any. Keys are in lower case. */
export type Subscriptions = ReadonlyMap<string, number>

type Keys = Parameters<Reactivity["query"]>[0]

/** An instance can outlive a node, and is wrapped only once. */
const wrapped = new WeakMap<Reactivity, Subscriptions>()

const wrap = (reactivity: Reactivity): Subscriptions => {
  const counts = new Map<string, number>()
  const add = (name: string, change: number): void => {
    const count = (counts.get(name) ?? 0) + change
    if (count > 0) counts.set(name, count)
    else counts.delete(name)
  }
  const subscribe = (keys: Keys): () => void => {
    const all: ReadonlyArray<unknown> = Array.isArray(keys) ? keys : Object.keys(keys)
    const names = all.filter((key) => typeof key === "string").map((key) => key.toLowerCase())
    for (const name of names) add(name, 1)
    return () => names.splice(0).forEach((name) => add(name, -1))
  }
  const { query, registerUnsafe } = reactivity
  const counting: Pick<Reactivity, "query" | "registerUnsafe" | "stream"> = {
    registerUnsafe: (keys, handler) => {
      const cancels = [subscribe(keys), registerUnsafe(keys, handler)]
      return () => cancels.forEach((cancel) => cancel())
    },
    query: (keys, effect) =>
      Effect.andThen(
        Effect.acquireRelease(Effect.sync(() => subscribe(keys)), (cancel) => Effect.sync(cancel)),
        query(keys, effect)
      ),
    stream: (keys, effect) => Stream.unwrap(Effect.map(counting.query(keys, effect), Stream.fromQueue))
  }
  Object.assign(reactivity, counting)
  wrapped.set(reactivity, counts)
  return counts
}

/**
 * A live view, which lacks the subscriptions from before the first call, when the node starts. The apply pipeline may
 * hold back the commands that those wait for, so they are notified up to a second late.
 */
export const subscriptionsOf = (reactivity: Reactivity): Subscriptions => wrapped.get(reactivity) ?? wrap(reactivity)
