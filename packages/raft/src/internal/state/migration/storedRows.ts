/** Finds the structs at a step's path in a stored state. `storedShape.ts` applies the same rules to a schema. */
import * as Predicate from "effect/Predicate"
import type { Path, Segment } from "../snapshot/fieldPath.ts"
import { Collection } from "./storedJson.ts"

export type Row = Record<string, unknown>

/** The key or position of a row in each collection around it, innermost first. */
export interface Keys {
  readonly key: unknown
  readonly outer: Keys | undefined
}

export const printKeys = ({ key, outer }: Keys): string =>
  `${JSON.stringify(key).slice(0, 100)}${outer === undefined ? "" : ` of ${printKeys(outer)}`}`

export const isOption = (json: Row): boolean =>
  json["_tag"] === "Some"
    ? "value" in json && Object.keys(json).length === 2
    : json["_tag"] === "None" && Object.keys(json).length === 1

export const isNone = (segment: Segment): boolean =>
  segment._tag === "Variant" && segment.field === "_tag" && segment.value === "None"

interface Route {
  readonly path: Path
  /** See `StoredShape.Place`. */
  readonly hasGrid: boolean
  /** Whether `{ _tag: "None" }` is a row, instead of an empty `Option`. */
  readonly reachesNone?: boolean
}

/** Calls `change` for each row. For the rows of a `Collection`, that happens when they are next read. */
export const changeEach = (
  state: unknown,
  { hasGrid, path, reachesNone = false }: Route,
  change: (row: Row, keys: Keys | undefined) => void
): void => {
  /** A map's key stays as it is, even if it is a struct. */
  const isEntry = (json: unknown): json is readonly [unknown, unknown] =>
    Array.isArray(json) && json.length === 2 && !(hasGrid && typeof json[0] === "object")

  const visitElements = (elements: ReadonlyArray<unknown>, offset: number, depth: number, outer: Keys | undefined) =>
    elements.forEach((element, at) =>
      isEntry(element)
        ? visit(element[1], depth, { key: element[0], outer })
        : visit(element, depth, { key: offset + at, outer })
    )

  const visitFields = (json: Row, depth: number, outer: Keys | undefined): void => {
    const segment = path[depth]
    if (segment === undefined) return change(json, outer)
    switch (segment._tag) {
      case "Field":
        return Object.hasOwn(json, segment.name) ? visit(json[segment.name], depth + 1, outer) : undefined
      case "Values":
        return Object.keys(json).forEach((key) => visit(json[key], depth + 1, { key, outer }))
      case "Variant":
        return String(json[segment.field]) === segment.value ? visitFields(json, depth + 1, outer) : undefined
    }
  }

  const visit = (json: unknown, depth: number, keys: Keys | undefined): void => {
    if (Array.isArray(json)) return visitElements(json, 0, depth, keys)
    if (json instanceof Collection) {
      if (!json.isArray && path[depth]?._tag !== "Values") throw new Error("a struct has more than 1,000 fields")
      json.edits.push((members, offset) =>
        Array.isArray(members) ? visitElements(members, offset, depth, keys) : visitFields(members, depth, keys)
      )
    } else if (Predicate.isObject(json)) {
      const isRow = !isOption(json) || (reachesNone && json["_tag"] === "None")
      if (isRow) visitFields(json, depth, keys)
      else visit(json["value"], depth, keys)
    }
  }

  visit(state, 0, undefined)
}
