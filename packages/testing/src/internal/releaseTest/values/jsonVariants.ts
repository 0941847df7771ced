/** Variants of a JSON value, for generating and shrinking payloads. */
import { schemasIn } from "effect-raft/integration/JsonCodec"
import type * as SchemaAST from "effect/SchemaAST"

export const isObject = (json: unknown): json is Readonly<Record<string, unknown>> =>
  typeof json === "object" && json !== null && !Array.isArray(json)

/** Replaces each string, number and boolean. */
export const replaceLeaves = (json: unknown, replace: (leaf: unknown) => unknown): unknown => {
  if (Array.isArray(json)) return json.map((member) => replaceLeaves(member, replace))
  if (!isObject(json)) return json === null ? json : replace(json)
  return Object.fromEntries(Object.entries(json).map(([name, member]) => [name, replaceLeaves(member, replace)]))
}

/** Replaces the fields of `json` for which `takesOther` returns true with those of `other`, at any depth. */
export const blend = (json: unknown, other: unknown, takesOther: () => boolean): unknown => {
  if (!isObject(json) || !isObject(other) || json["_tag"] !== other["_tag"]) {
    return other !== undefined && takesOther() ? other : json
  }
  return Object.fromEntries(
    Object.entries(json).map(([name, member]) => [name, blend(member, other[name], takesOther)])
  )
}

/** The names of the fields that a schema declares, at any depth. */
export const fieldsIn = (root: SchemaAST.AST): ReadonlyArray<PropertyKey> =>
  [...schemasIn(root)].flatMap((ast) => ast._tag === "Objects" ? ast.propertySignatures.map(({ name }) => name) : [])

/** Removes the fields with these names, at any depth. */
export const omitFields = (json: unknown, names: ReadonlyArray<PropertyKey>): unknown => {
  if (Array.isArray(json)) return json.map((member) => omitFields(member, names))
  if (!isObject(json)) return json
  const kept = Object.entries(json).filter(([name]) => !names.includes(name))
  return Object.fromEntries(kept.map(([name, member]) => [name, omitFields(member, names)]))
}

/** Returns simpler values, changing only the top level. */
const simplerWhole = (json: unknown): ReadonlyArray<unknown> => {
  if (typeof json === "string") return ["", "a", json.slice(0, json.length / 2)]
  if (typeof json === "number") return [0, 1, 2, Math.trunc(json / 2), json - Math.sign(json)]
  if (json === true) return [false]
  if (Array.isArray(json)) return json.map((_, index) => json.toSpliced(index, 1))
  if (!isObject(json)) return []
  const entries = Object.entries(json)
  return entries.map((_, index) => Object.fromEntries(entries.toSpliced(index, 1)))
}

/** Yields copies of the value, each with one part simplified. */
export function* simpler(json: unknown): Iterable<unknown> {
  for (const other of simplerWhole(json)) if (sizeOf(other) < sizeOf(json)) yield other
  if (Array.isArray(json)) {
    for (const [index, member] of json.entries()) {
      for (const other of simpler(member)) yield json.with(index, other)
    }
  } else if (isObject(json)) {
    for (const [name, member] of Object.entries(json)) {
      for (const other of simpler(member)) yield { ...json, [name]: other }
    }
  }
}

/** The size by which values are ordered for shrinking. */
const sizeOf = (json: unknown): number =>
  typeof json === "number" ? Math.abs(json) : json === true ? 1 : json === false ? 0 : JSON.stringify(json).length
