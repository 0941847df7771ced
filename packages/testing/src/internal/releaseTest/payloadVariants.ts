/** Fills sample payloads with values from a pool, as far as their schema allows. */
import type * as Random from "effect/Random"
import * as Schema from "effect/Schema"
import { type Leaf, mapLeaves, type Source } from "./valuePool.ts"
import { limitsOf } from "./values/boundaryValues.ts"
import { fieldsIn, isObject } from "./values/jsonVariants.ts"
import { pick } from "./values/randomChoice.ts"
import { similarTo } from "./values/similarValues.ts"

/**
 * Handlers often compare an amount with a balance, or loop over it, so random numbers are reduced below one of these.
 */
const magnitudes = [10, 10, 100, 100, 1000, 10_000, 1_000_000]

/** The maximum number of values that are replaced in one payload. */
const maxReplaced = 16

export class PayloadVariants {
  /** The names of the schema's declared fields. */
  readonly fields: ReadonlySet<PropertyKey>
  private readonly isValid: (json: unknown) => boolean
  /** Whether the schema accepted a value at a path. Holds at most `maxReplaced` entries for each variant. */
  private readonly accepted = new Map<string, boolean>()
  /** The lengths at the limits of the schema's checks. */
  private readonly lengths: ReadonlyArray<number>
  private readonly random: Random.Random

  constructor(schema: Schema.Codec<unknown, unknown>, random: Random.Random) {
    const codec = Schema.toCodecJson(schema)
    const decode = Schema.decodeUnknownExit(codec)
    this.fields = fieldsOf(schema)
    this.isValid = (json) => decode(json)._tag === "Success"
    this.lengths = [...limitsOf(codec.ast).lengths]
    this.random = random
  }

  /** Varies a random payload: shortens its collections, and replaces about `share` of its values. */
  ofRandom(sample: unknown, source: Source, share: number): unknown {
    const shortened = this.shorten(sample)
    return this.replace(this.isValid(shortened) ? shortened : sample, (leaf) => {
      const { value } = leaf
      const reduced = typeof value === "number" ? [Math.abs(value) % (pick(magnitudes, this.random) ?? 10)] : []
      return [...this.draw(leaf, source, share), ...reduced]
    })
  }

  /** Varies a payload that the user gave, and keeps about half of its values. */
  ofGiven(sample: unknown, source: Source): unknown {
    return this.replace(sample, (leaf) => this.draw(leaf, source, 0.5))
  }

  /** Replaces a share of the values with similar ones, such as the same string in another letter case. */
  withSimilarValues(sample: unknown, shareOf: (leaf: Leaf) => number): unknown {
    const { lengths, random } = this
    return this.replace(
      sample,
      (leaf) => random.nextDoubleUnsafe() < shareOf(leaf) ? similarTo(leaf.value, lengths, random) : []
    )
  }

  /** Returns values for `share` of the calls. It draws several, because the schema may accept only one kind of ID. */
  private draw(leaf: Leaf, source: Source, share: number): ReadonlyArray<Leaf["value"]> {
    return this.random.nextDoubleUnsafe() < share ? Array.from({ length: 4 }).flatMap(() => source(leaf) ?? []) : []
  }

  /** Cuts each collection to one or two elements, because a single unknown ID usually fails the whole command. */
  private shorten(json: unknown, depth = 0): unknown {
    const length = this.random.nextDoubleUnsafe() < 0.75 ? 1 : 2
    if (Array.isArray(json)) {
      // An array in an array is usually a tuple, such as an entry of a map.
      return (depth > 0 ? json : json.slice(0, length)).map((member) => this.shorten(member, depth + 1))
    }
    if (!isObject(json)) return json
    let keys = 0
    const kept = Object.entries(json).filter(([name]) => this.fields.has(name) || ++keys <= length)
    return Object.fromEntries(kept.map(([name, member]) => [name, this.shorten(member)]))
  }

  /** Replaces each value with the first of its candidates that the schema accepts in that place. */
  private replace(sample: unknown, candidatesOf: (leaf: Leaf) => ReadonlyArray<Leaf["value"]>): unknown {
    let count = 0
    return mapLeaves(sample, this.fields, (leaf, path) => {
      const position = count++
      if (position >= maxReplaced) return leaf.value
      return candidatesOf(leaf).find((value) => this.accepts(sample, position, path, value)) ?? leaf.value
    })
  }

  private accepts(sample: unknown, position: number, path: string, value: Leaf["value"]): boolean {
    const key = JSON.stringify([path, value])
    let count = 0
    const isAccepted = this.accepted.get(key)
      ?? this.isValid(mapLeaves(sample, this.fields, (leaf) => count++ === position ? value : leaf.value))
    this.accepted.set(key, isAccepted)
    return isAccepted
  }
}

/** The names of the declared fields in the JSON form of a schema. */
export const fieldsOf = (schema: Schema.Codec<unknown, unknown>): ReadonlySet<PropertyKey> =>
  new Set(fieldsIn(Schema.toEncoded(Schema.toCodecJson(schema)).ast))
