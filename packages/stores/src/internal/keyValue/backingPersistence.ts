/**
 * Effect's `BackingPersistence` over the replicated keys: what `Persistence` and `PersistedCache` keep, until it ends.
 *
 * The entries are those of Effect's own `layerBackingKvs`. So a program can change from one to the other.
 */
import { map, type NonEmptyArray } from "effect/Array"
import * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Persistence from "effect/persistence/Persistence"
import { orEarlier } from "../retry.ts"
import * as Expiration from "./expiration.ts"
import { Keys } from "./keysService.ts"
import * as Pagination from "./pagination.ts"

type Store = Persistence.BackingPersistenceStore

/** About so many characters one command has, unless a single entry has more. */
const longest = 200_000

/** For so many keys one query asks. */
const most = 1000

const during = (method: string) => <A, E>(request: Effect.Effect<A, E>) =>
  request.pipe(
    Effect.catchDefect(Effect.fail),
    Effect.mapError((cause) =>
      new Persistence.PersistenceError({ message: `effect-raft could not do ${method}`, cause })
    )
  )

/** A name without colons, so that no key of one store begins with the name of another. */
const prefixOf = (storeId: string): string => `${storeId.replaceAll("%", "%25").replaceAll(":", "%3A")}:`

/** Reads an entry: a value and when it ends, or null. */
const read = (text: string | undefined, now: number): object | undefined => {
  if (text === undefined) return undefined
  const entry: unknown = JSON.parse(text)
  if (!Array.isArray(entry)) return undefined
  const [value, end]: ReadonlyArray<unknown> = entry
  const isOver = typeof end === "number" && end <= now
  return isOver || typeof value !== "object" || value === null ? undefined : value
}

/** Cuts entries into parts that make one command each. */
const partsOf = <A extends { readonly text: string }>(entries: ReadonlyArray<A>): ReadonlyArray<ReadonlyArray<A>> => {
  const parts: Array<Array<A>> = []
  let length = Number.POSITIVE_INFINITY
  for (const entry of entries) {
    length += entry.text.length
    if (length > longest) {
      parts.push([])
      length = entry.text.length
    }
    parts.at(-1)?.push(entry)
  }
  return parts
}

const make = (keys: Keys["Service"], clock: Clock.Clock, prefix: string): Store => {
  const now = () => clock.currentTimeMillisUnsafe()
  const entryOf = (...[key, value, ttl]: Parameters<Store["set"]>) => (
    {
      key: prefix + key,
      text: JSON.stringify([value, Persistence.unsafeTtlToExpires(clock, ttl)]),
      ...(ttl !== undefined && { millis: Duration.toMillis(ttl) })
    }
  )
  type Entry = ReturnType<typeof entryOf>
  const get = (key: string) => Effect.map(keys.Get({ key: prefix + key }), (found) => read(found?.text, now()))
  const set = ({ key, millis, text }: Entry) => Expiration.setFor(keys, key, { text, isBinary: false }, millis)

  const getMany = Effect.fnUntraced(function*(wanted: NonEmptyArray<string>) {
    const names = map(wanted, (key) => prefix + key)
    const texts: Array<string | undefined> = []
    while (texts.length < names.length) {
      texts.push(...yield* keys.GetMany({ keys: names.slice(texts.length, texts.length + most) }))
    }
    return map(names, (_, place) => read(texts[place], now()))
  })

  return {
    get: (key) => during("get")(get(key)),
    getMany: (wanted) => during("getMany")(orEarlier(getMany(wanted), Effect.forEach(wanted, get))),
    set: (...entry) => during("set")(Effect.suspend(() => set(entryOf(...entry)))),
    setMany: (entries) =>
      during("setMany")(Effect.suspend(() => {
        const parts = partsOf(entries.map((entry) => entryOf(...entry)))
        const setPart = (part: ReadonlyArray<Entry>) =>
          orEarlier(keys.SetMany({ entries: part }), Effect.forEach(part, set, { discard: true }))
        return Effect.forEach(parts, setPart, { discard: true })
      })),
    remove: (key) => during("remove")(keys.Remove({ key: prefix + key })),
    clear: during("clear")(Pagination.clear(keys, prefix))
  }
}

/** The store over the service of a node, or of a client outside of the cluster. */
export const layer: Layer.Layer<Persistence.BackingPersistence, never, Keys> = Layer.effect(
  Persistence.BackingPersistence,
  Effect.gen(function*() {
    const keys = yield* Keys
    const clock = yield* Clock.Clock
    return Persistence.BackingPersistence.of({
      make: (storeId) => Effect.sync(() => make(keys, clock, prefixOf(storeId)))
    })
  })
)
