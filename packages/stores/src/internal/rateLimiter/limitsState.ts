/** What the cluster knows of rate limits. An entry that is over is the same as none. */
import * as SortedMap from "effect-raft/SortedMap"
import * as HashMap from "effect/HashMap"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"

const { Finite, Int, Literals, TaggedStruct } = Schema

const Entry = Schema.Union([
  /** So many tokens were taken since the window opened. */
  TaggedStruct("Window", { count: Finite, until: Finite }),
  /** A bucket that refills. After `until` it is full again. */
  TaggedStruct("Bucket", { tokens: Finite, refilledAt: Finite, until: Finite }),
  /** What the answers of a server have taught of its limit: see `adaptive.ts`. */
  TaggedStruct("Adaptive", {
    phase: Literals(["cooldown", "learning", "learned"]),
    /** Grows from phase to phase, so that late answers of the server are recognized. */
    epoch: Int,
    /** Until when callers wait in `cooldown`. In `learned`, until when the tokens taken so far last. */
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
  /** When each entry is over. */
  ends: SortedMap.schema(Schema.Tuple([Finite, Schema.String]), Schema.Null),
  /** When entries that are over are next removed, at the earliest. */
  sweepsFrom: Finite
})
export type LimitsState = typeof LimitsState.Type

export const initial: LimitsState = { entries: HashMap.empty(), ends: SortedMap.empty(), sweepsFrom: 0 }

/** The same key may have an entry of each kind. */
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

const withoutEnd = (ends: LimitsState["ends"], entry: Entry | undefined, name: string): LimitsState["ends"] =>
  entry === undefined ? ends : SortedMap.remove(ends, [entry.until, name])

export const keep = (state: LimitsState, key: string, entry: Entry): LimitsState => {
  const name = nameOf(entry._tag, key)
  const ends = withoutEnd(state.ends, Option.getOrUndefined(HashMap.get(state.entries, name)), name)
  return {
    ...state,
    entries: HashMap.set(state.entries, name, entry),
    ends: SortedMap.set(ends, [entry.until, name], null)
  }
}

/** So many entries are removed in one go. */
const bite = 1000

/** Entries that are over do no harm, so they are removed together. In milliseconds. */
const pause = { between: 60_000, whileMoreAreOver: 100 }

export const due = ({ ends, sweepsFrom }: LimitsState): number =>
  Option.match(SortedMap.first(ends), {
    onNone: () => Number.POSITIVE_INFINITY,
    onSome: ([[until]]) => Math.max(until, sweepsFrom)
  })

export const sweep = (state: LimitsState, now: number): LimitsState => {
  let { ends, entries } = state
  let left = bite
  for (const [[until, name]] of SortedMap.range(state.ends, { to: [now + 1] })) {
    if (left-- === 0) break
    entries = HashMap.remove(entries, name)
    ends = SortedMap.remove(ends, [until, name])
  }
  return { entries, ends, sweepsFrom: now + (left < 0 ? pause.whileMoreAreOver : pause.between) }
}
