/**
 * What was done lately, and can no longer be seen in the state. A command is repeated if its answer got lost. By then
 * its request may be deleted, or its setting replaced. The names here tell that it must not be done again.
 *
 * A cluster has them from the first command on that brings them. Members of earlier releases do not know that command.
 */
import * as HashSet from "effect/HashSet"
import * as Schema from "effect/Schema"

const { Finite, HashSet: Hashed, optionalKey, String: Text, Struct } = Schema

export const Names = Struct({
  /** How long a command may be repeated, in milliseconds. */
  millis: Finite,
  /** When the newer names began to be collected. They then take the place of the older ones. */
  since: Finite,
  newer: Hashed(Text),
  older: Hashed(Text)
})
export type Names = typeof Names.Type

/** The field of a state that has names. */
export const field = { spent: optionalKey(Names) }
type Holder = { readonly spent?: Names }

/** Names a command that has its effect once. It may be repeated for `millis` milliseconds. */
export const Once = Struct({ name: Text, millis: Finite })
export type Once = typeof Once.Type

export const has = ({ spent }: Holder, name: string): boolean =>
  spent !== undefined && (HashSet.has(spent.newer, name) || HashSet.has(spent.older, name))

/** Forgets the names that are too old. Without `millis`, a state that has no names gets none. */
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

/** Notes a name, if the state has any. */
export const add = <S extends Holder>(state: S, name: string): S =>
  state.spent === undefined
    ? state
    : { ...state, spent: { ...state.spent, newer: HashSet.add(state.spent.newer, name) } }

/** Whether a command has had its effect before. Those of earlier releases have no name. */
export const isRepeated = (state: Holder, once: Once | undefined): boolean =>
  once !== undefined && has(state, once.name)

/** Notes that a command has had its effect. */
export const note = <S extends Holder>(state: S, once: Once | undefined, now: number): S =>
  once === undefined ? state : add(refresh(state, now, once.millis), once.name)
