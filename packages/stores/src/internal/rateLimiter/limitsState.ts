/** The state of the `Limits` service. An expired entry is treated as absent. */
import * as SortedMap from "effect-raft/SortedMap"
import * as HashMap from "effect/HashMap"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"

const { Finite, Int, Literals, TaggedStruct } = Schema

const Entry = Schema.Union([
  /** A fixed window, with the number of tokens taken since it opened. */
  TaggedStruct("Window", { count: Finite, until: Finite }),
  /** A token bucket, which is full again at `until`. */
  TaggedStruct("Bucket", { tokens: Finite, refilledAt: Finite, until: Finite }),
  /** A limit learned from a server's responses: see `adaptive.ts`. */
  TaggedStruct("Adaptive", {
    phase: Literals(["cooldown", "learning", "learned"]),
    /** Increases between phases, so that late server responses can be detected. */
    epoch: Int,
    /** In `cooldown`, when callers may resume. In `learned`, when the tokens taken so far are replenished. */
    busyUntil: Finite,
    startedAt: Finite,
    taken: Finite,
    limit: Finite,
    window: Finite,
    until: Finite
  })
])
type Entry = typeof Entry.Type
type Tag = Entry["_tag"]
export type EntryOf<T extends Tag> = Extract<Entry, { readonly _tag: T }>

export const LimitsState = Schema.Struct({
  entries: Schema.HashMap(Schema.String, Entry),
  /** The entries, indexed by expiry time. */
  ends: SortedMap.schema(Schema.Tuple([Finite, Schema.String]), Schema.Null),
  /** The earliest time of the next sweep of expired entries. */
  sweepsFrom: Finite
})
export type LimitsState = typeof LimitsState.Type

export const initial: LimitsState = { entries: HashMap.empty(), ends: SortedMap.empty(), sweepsFrom: 0 }

/** The key in `entries`. It includes the tag, because a rate limit key may have one entry of each kind. */
const nameOf = (tag: Tag, key: string): string => `${tag}/${key}`

export const find = <T extends Tag>(
  { entries }: LimitsState,
  tag: T,
  key: string,
  now: number
): EntryOf<T> | undefined => {
  const isAlive = (entry: Entry): entry is EntryOf<T> => entry._tag === tag && entry.until > now
  return Option.getOrUndefined(Option.filter(HashMap.get(entries, nameOf(tag, key)), isAlive))
}

const withoutExpiry = (ends: LimitsState["ends"], entry: Entry | undefined, name: string): LimitsState["ends"] =>
  entry === undefined ? ends : SortedMap.remove(ends, [entry.until, name])

export const put = (state: LimitsState, key: string, entry: Entry): LimitsState => {
  const name = nameOf(entry._tag, key)
  const ends = withoutExpiry(state.ends, Option.getOrUndefined(HashMap.get(state.entries, name)), name)
  return {
    ...state,
    entries: HashMap.set(state.entries, name, entry),
    ends: SortedMap.set(ends, [entry.until, name], null)
  }
}

/** The maximum number of entries removed per sweep. */
const sweepSize = 1000

/** Delays between sweeps, in milliseconds. Expired entries are harmless, so they are removed in batches. */
const sweepDelay = { normal: 60_000, withBacklog: 100 }

export const due = ({ ends, sweepsFrom }: LimitsState): number =>
  Option.match(SortedMap.first(ends), {
    onNone: () => Number.POSITIVE_INFINITY,
    onSome: ([[until]]) => Math.max(until, sweepsFrom)
  })

export const sweep = (state: LimitsState, now: number): LimitsState => {
  let { ends, entries } = state
  let left = sweepSize
  for (const [[until, name]] of SortedMap.range(state.ends, { to: [now + 1] })) {
    if (left-- === 0) break
    entries = HashMap.remove(entries, name)
    ends = SortedMap.remove(ends, [until, name])
  }
  return { entries, ends, sweepsFrom: now + (left < 0 ? sweepDelay.withBacklog : sweepDelay.normal) }
}
