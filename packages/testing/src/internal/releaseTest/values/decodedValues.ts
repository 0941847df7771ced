/** Edits decoded payloads, so that an edit does not depend on a value's encoding. */
import * as Chunk from "effect/Chunk"
import * as HashMap from "effect/HashMap"
import * as HashSet from "effect/HashSet"
import * as Predicate from "effect/Predicate"

/** Replaces the fields of an object and keeps its class. Returns the same object if no field changes. */
export const mapFields = (value: object, replace: (field: unknown, name: string) => unknown): unknown => {
  const fields = Object.entries(value).map(([name, field]) => [name, replace(field, name)] as const)
  if (fields.every(([name, field]) => Object.is(field, Reflect.get(value, name)))) return value
  return Object.setPrototypeOf(Object.fromEntries(fields), Object.getPrototypeOf(value))
}

/** Replaces each part for which `replace` returns a value. `field` is the name of the nearest field. */
export const mapParts = (value: unknown, replace: (part: unknown, field: string) => unknown, field = ""): unknown => {
  const replaced = replace(value, field)
  if (replaced !== undefined) return replaced
  const visit = (part: unknown) => mapParts(part, replace, field)
  if (Array.isArray(value)) return value.map(visit)
  if (value instanceof Map) return new Map([...value].map(([key, part]) => [visit(key), visit(part)]))
  if (value instanceof Set) return new Set([...value].map(visit))
  if (HashMap.isHashMap(value)) return HashMap.map(value, visit)
  if (HashSet.isHashSet(value)) return HashSet.map(value, visit)
  if (Chunk.isChunk(value)) return Chunk.map(value, visit)
  if (!Predicate.isObject(value) || ArrayBuffer.isView(value)) return value
  const isSome = Predicate.isTagged(value, "Some")
  return mapFields(value, (part, name) => mapParts(part, replace, isSome ? field : name))
}
