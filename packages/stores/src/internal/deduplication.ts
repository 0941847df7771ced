/**
 * The IDs of recent commands, kept for deduplication. A client retries a command if the response is lost. By then the
 * command's effect may be gone: for example, another client has overwritten the value. The stored ID shows that the
 * command was already applied.
 *
 * The IDs are in the state's `spent` field, which is absent until a command requests deduplication.
 */
import * as HashSet from "effect/HashSet"
import * as Schema from "effect/Schema"

const { Finite, HashSet: Hashed, optionalKey, String: Text, Struct } = Schema

export const RecentIds = Struct({
  /** How long a command may be retried, in milliseconds. */
  millis: Finite,
  /** When the `newer` generation of IDs started. On rotation, `newer` replaces `older`. */
  since: Finite,
  newer: Hashed(Text),
  older: Hashed(Text)
})
export type RecentIds = typeof RecentIds.Type

/** The state field that holds the deduplication IDs. */
export const field = { spent: optionalKey(RecentIds) }
type Holder = { readonly spent?: RecentIds }

/** The deduplication ID of a command that may be retried for `millis` milliseconds. */
export const Once = Struct({ name: Text, millis: Finite })
export type Once = typeof Once.Type

export const has = ({ spent }: Holder, name: string): boolean =>
  spent !== undefined && (HashSet.has(spent.newer, name) || HashSet.has(spent.older, name))

/** Drops expired IDs. If `millis` is given, also creates a missing `spent` field. */
export const refresh = <S extends Holder>(state: S, now: number, millis = state.spent?.millis): S => {
  if (millis === undefined) return state
  const { newer, older, since } = state.spent ?? { newer: HashSet.empty<string>(), older: HashSet.empty(), since: now }
  const age = now - since
  if (age < millis) return { ...state, spent: { millis, since, newer, older } }
  return {
    ...state,
    spent: { millis, since: now, newer: HashSet.empty(), older: age < 2 * millis ? newer : HashSet.empty() }
  }
}

/** Records an ID, if the state has the `spent` field. */
export const add = <S extends Holder>(state: S, name: string): S =>
  state.spent === undefined
    ? state
    : { ...state, spent: { ...state.spent, newer: HashSet.add(state.spent.newer, name) } }

/** Whether a command has already been applied. Commands in older logs have no ID. */
export const isDuplicate = (state: Holder, once: Once | undefined): boolean =>
  once !== undefined && has(state, once.name)

/** Records that a command has been applied. */
export const record = <S extends Holder>(state: S, once: Once | undefined, now: number): S =>
  once === undefined ? state : add(refresh(state, now, once.millis), once.name)
