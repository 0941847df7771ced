/**
 * The strings and numbers that a caller could have seen so far, for use in later payloads.
 *
 * The values of one command stay together, because a payload often needs several of them, such as an ID and its token.
 */
import type * as Random from "effect/Random"
import { isObject } from "./values/jsonVariants.ts"
import { pick } from "./values/randomChoice.ts"
import { isPadded } from "./values/similarValues.ts"

/** A string or number in a JSON value, with the name of the nearest field. It may be the key of a record. */
export interface Leaf {
  readonly field: string
  readonly value: string | number
}

/** The field name of a record's keys. */
const keyField = "[key]"

/**
 * Replaces each string, number and record key. `fields` holds the names of declared fields, which are kept, as are
 * tags. `path` is the same for all elements of a collection.
 */
export const mapLeaves = (
  root: unknown,
  fields: ReadonlySet<PropertyKey>,
  replace: (leaf: Leaf, path: string) => Leaf["value"]
): unknown => {
  const visit = (json: unknown, field: string, path: string): unknown => {
    if (typeof json === "string" || typeof json === "number") return replace({ field, value: json }, path)
    if (Array.isArray(json)) return json.map((member) => visit(member, field, path))
    if (!isObject(json)) return json
    return Object.fromEntries(
      Object.entries(json).map(([name, member]) => {
        if (name === "_tag") return [name, member]
        // The content of an `Option` belongs to the enclosing field.
        if (fields.has(name)) return [name, visit(member, json["_tag"] === "Some" ? field : name, `${path}.${name}`)]
        return [replace({ field: keyField, value: name }, `${path}${keyField}`), visit(member, field, `${path}[]`)]
      })
    )
  }
  return visit(root, "", "")
}

export const leavesOf = (json: unknown, fields: ReadonlySet<PropertyKey>): ReadonlyArray<Leaf> => {
  const leaves: Array<Leaf> = []
  mapLeaves(json, fields, (leaf) => {
    leaves.push(leaf)
    // JSON turns a numeric key into a string.
    if (leaf.field === keyField && /^\d{1,15}$/.test(`${leaf.value}`)) {
      leaves.push({ ...leaf, value: Number(leaf.value) })
    }
    return leaf.value
  })
  return leaves
}

/** The pool holds the values of this many commands, and this many values for each. */
const maxGroups = 64
const maxValues = 64

/** Picks a value of the same type as `leaf`, or undefined if there is none. */
export type Source = (leaf: Leaf) => Leaf["value"] | undefined

export class ValuePool {
  private readonly random: Random.Random
  /** Oldest first. */
  private groups: ReadonlyArray<ReadonlyArray<Leaf>> = []

  constructor(random: Random.Random) {
    this.random = random
  }

  /** Adds the values of one command, most relevant first. Evicts the oldest command if the pool is full. */
  add(leaves: ReadonlyArray<Leaf>): void {
    const group = leaves.slice(0, maxValues).filter(({ value }) => !isPadded(value))
    if (group.length > 0) this.groups = [...this.groups, group].slice(-maxGroups)
  }

  has({ value }: Leaf): boolean {
    return this.groups.some((group) => group.some((each) => each.value === value))
  }

  /** Returns the source for one payload. It prefers the values of one recent command, and fields of the same name. */
  source(): Source {
    const { groups, random } = this
    const chance = (share: number) => random.nextDoubleUnsafe() < share
    const pickGroup = () => groups.at(-1 - Math.floor(random.nextDoubleUnsafe() ** 3 * groups.length)) ?? []
    const preferred = chance(0.3) ? groups.at(-1) ?? [] : pickGroup()
    return ({ field, value }) => {
      const alike = (group: ReadonlyArray<Leaf>) => group.filter((each) => typeof each.value === typeof value)
      const own = alike(chance(0.8) ? preferred : pickGroup())
      const candidates = own.length > 0 ? own : alike(groups.flat())
      const named = candidates.filter((each) => each.field === field)
      return pick(named.length > 0 && chance(0.7) ? named : candidates, random)?.value
    }
  }
}
