/**
 * A topic names a part of a service's state that a query can read and a write can change.
 *
 * A path names the state, or a field of a struct that has a path. As a topic, it changes with any part of its value.
 */
import { isObject, isPlain } from "../../schema/ast/shape.ts"
import { type Key, textOf } from "../../sortedMap/keyOrder.ts"
import { SortedMap } from "../../sortedMap/sortedMap.ts"
import { changedParts } from "../../table/changedParts.ts"

export type Struct = Readonly<Record<string, unknown>>

export const isStruct = (value: unknown): value is Struct => isObject(value) && isPlain(value)

export const isMap = (value: unknown): value is SortedMap<Key, unknown> => value instanceof SortedMap

export const root = ""

export const field = (path: string, name: string): string => path + textOf(name)

/** The names of a struct's fields, and their order. */
export const names = (path: string): string => `${path}#`

/** A part of a map; see `standIn.ts`. */
export const part = (path: string, name: string): string => path + name

/** Changes instead of the topics within a value, if the two versions cannot be compared. */
export const replaced = (path: string): string => `${path}!`

const hasSameNames = (before: ReadonlyArray<string>, after: ReadonlyArray<string>): boolean =>
  before.length === after.length && before.every((name, index) => name === after[index])

/** Returns the topics that differ between two states. It looks only into the values whose paths are in `opened`. */
export const changed = (oldState: unknown, newState: unknown, opened: ReadonlySet<string>): ReadonlyArray<string> => {
  const topics: Array<string> = []
  const compareFields = (path: string, before: Struct, after: Struct) => {
    const oldNames = Object.keys(before)
    const newNames = Object.keys(after)
    const isSameShape = hasSameNames(oldNames, newNames)
    if (!isSameShape) topics.push(names(path))
    for (const name of isSameShape ? newNames : new Set([...oldNames, ...newNames])) {
      if (!Object.is(before[name], after[name])) compare(field(path, name), before[name], after[name])
    }
  }
  const compare = (path: string, before: unknown, after: unknown): void => {
    topics.push(path)
    if (!opened.has(path)) return
    if (isStruct(before) && isStruct(after)) return compareFields(path, before, after)
    const parts = isMap(before) && isMap(after) ? changedParts(before, after) : undefined
    if (parts === undefined) topics.push(replaced(path))
    else for (const name of parts) topics.push(part(path, name))
  }
  // Even an equal state has a new revision, which a query that depends on the whole state can observe.
  compare(root, oldState, newState)
  return topics
}
