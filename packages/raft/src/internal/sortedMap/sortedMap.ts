/** The `SortedMap` class and its schema. */
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import * as Hash from "effect/Hash"
import { type Inspectable, NodeInspectSymbol, toJson } from "effect/Inspectable"
import * as Pipeable from "effect/Pipeable"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import * as SchemaIssue from "effect/SchemaIssue"
import * as SchemaParser from "effect/SchemaParser"
import * as SchemaTransformation from "effect/SchemaTransformation"
import * as PackageCopies from "../../shared/PackageCopies.ts"
import * as Btree from "./btree.ts"
import { compare, endOf, type Key, max, min } from "./keyOrder.ts"
import * as Validation from "./validation.ts"
import { Walk } from "./walk.ts"

export interface Range {
  /** The inclusive lower bound. Default: unbounded. */
  readonly from?: Key | undefined
  /** The exclusive upper bound. Default: unbounded. */
  readonly to?: Key | undefined
  /** Only the strings that start with this string, or the arrays that start with these elements. */
  readonly prefix?: string | ReadonlyArray<Key> | undefined
  /** Iterates in descending key order. Default: `false`. */
  readonly isBackwards?: boolean | undefined
}

/** An immutable map sorted by key. Two maps are equal if their entries are equal. */
export class SortedMap<K extends Key, out V> extends Pipeable.Class
  implements Iterable<[K, V]>, Equal.Equal, Inspectable
{
  static {
    PackageCopies.shareClass(this, "SortedMap")
  }

  /** @internal */
  readonly root: Btree.Node<K, V>
  #valid: Validation.ValidVersion | undefined

  /** `source` is the map of which this one is an update. */
  constructor(root: Btree.Node<K, V>, source?: object) {
    super()
    this.root = root
    this.#valid = source && SortedMap.validVersionOf(source)
  }

  /** @internal */
  static validVersionOf(map: object): Validation.ValidVersion | undefined {
    // The private field of a map from another copy of this package is inaccessible.
    return #valid in map ? map.#valid : undefined
  }

  /** @internal */
  static markValid(map: SortedMap<Key, unknown>, parser: Validation.Parser): void {
    if (#valid in map) map.#valid = Validation.isSmall(map) ? undefined : { root: map.root, parser }
  }

  get size(): number {
    return this.root.size
  }

  [Symbol.iterator](): IterableIterator<[K, V]> {
    return within(this, {})
  }

  [Equal.symbol](that: Equal.Equal): boolean {
    if (!(that instanceof SortedMap) || that.size !== this.size) return false
    const others: Iterator<readonly [Key, unknown]> = that[Symbol.iterator]()
    for (const [key, value] of this) {
      const { done, value: other } = others.next()
      if (done === true || compare(key, other[0]) !== 0 || !Equal.equals(value, other[1])) return false
    }
    return true
  }

  [Hash.symbol](): number {
    return Hash.optimize(this.root.hash)
  }

  [NodeInspectSymbol](): unknown {
    return this.toJSON()
  }

  override toString(): string {
    return `SortedMap(${JSON.stringify(Array.from(this, toJson))})`
  }

  toJSON(): unknown {
    return { _id: "SortedMap", values: Array.from(this, toJson) }
  }
}

export const empty = <K extends Key, V>(): SortedMap<K, V> => new SortedMap<K, V>(new Btree.Leaf<K, V>([], []))

export const fromIterable = <K extends Key, V>(entries: Iterable<readonly [K, V]>): SortedMap<K, V> => {
  let { root } = empty<K, V>()
  for (const [key, value] of entries) root = Btree.set(root, key, value)
  return new SortedMap(root)
}

/** Replaces entries, including their keys, with what a schema has made of them. */
export const withCopies = <K extends Key, V>(map: SortedMap<K, V>, entries: ReadonlyArray<readonly [K, V]>) => {
  let { root } = map
  for (const [key, value] of entries) {
    const updated = Btree.set(root, key, value)
    root = updated === root ? Btree.withKey(root, key) : updated
  }
  return new SortedMap(root, map)
}

/** With `{ prefix: [user], to: [time] }`, the time would be compared with the user, and select the wrong rows. */
export const checkRange = ({ from, prefix, to }: Range): void => {
  for (const bound of [from, to]) {
    if (prefix === undefined || bound === undefined) continue
    if (compare(bound, prefix) < 0 || compare(bound, endOf(prefix)) >= 0) {
      throw new TypeError("`from` and `to` must start with the prefix, as in `{ prefix: [user], to: [user, time] }`")
    }
  }
}

/** Iterates over the entries in a key range, in order. */
export function* within<K extends Key, V>(
  { root }: SortedMap<K, V>,
  range: Range
): Generator<[K, V], void> {
  const { isBackwards = false, prefix } = range
  const from = prefix === undefined ? range.from : max(range.from, prefix)
  const to = prefix === undefined ? range.to : min(range.to, endOf(prefix))
  for (const walk = new Walk(root, { from, to, isBackwards }); walk.advance();) yield [walk.key, walk.value]
}

/** The schema's identifier, by which `chunkPlan.ts` recognizes it. */
export const schemaId = "effect-raft/schema/SortedMap"

export type KeySchema = Schema.Codec<Key, Key>
export type Constraint = Schema.Codec<unknown, unknown>

export const schema = <K extends KeySchema, V extends Constraint>(key: K, value: V) =>
  schemaOf<SortedMap<K["Type"], V["Type"]>, SortedMap<K["Encoded"], V["Encoded"]>, K, V>(key, value, {
    is: (input) => input instanceof SortedMap,
    of: (map, copies = []) => withCopies(map, copies),
    annotations: { expected: "SortedMap" }
  })

/** How a schema recognizes and creates a `SortedMap`, or its subclass `A`. */
interface Class<A> {
  readonly is: (value: unknown) => value is SortedMap<Key, unknown>
  readonly of: (map: SortedMap<Key, unknown>, copies?: Validation.Entries) => A
  readonly annotations: Readonly<Record<string, unknown>>
}

/** Creates the parser of a map's entries. Unless it transforms them, it skips those that are known to be valid. */
const parserOf = <A extends SortedMap<Key, unknown>>(key: KeySchema, value: Constraint, of: Class<A>["of"]) => {
  const parse = SchemaParser.decodeUnknownEffect(Schema.Array(Schema.Tuple([key, value])))
  const onlyValidates = [key, value].every(({ ast }) => SchemaAST.toType(ast) === ast)
  return (map: SortedMap<Key, unknown>, options: SchemaAST.ParseOptions): Effect.Effect<A, SchemaIssue.Issue> => {
    const parseAll = () => Effect.mapEager(parse(Array.from(map), options), (entries) => of(fromIterable(entries)))
    if (!onlyValidates || Validation.isSmall(map)) return parseAll()
    const parser = { key: key.ast, value: value.ast, options: JSON.stringify(options) }
    const entries = Validation.unparsed(map.root, SortedMap.validVersionOf(map), parser)
    const parsed = entries === undefined ? parseAll() : Effect.mapBothEager(parse(entries, options), {
      onSuccess: (copies) => of(map, copies),
      onFailure: (issue) => Validation.locate(issue, entries, map.root)
    })
    return Effect.mapEager(parsed, (valid) => {
      // Without a change, the map keeps a version that may hold for other options too.
      if (entries?.length !== 0) SortedMap.markValid(valid, parser)
      return valid
    })
  }
}

export const schemaOf = <
  A extends SortedMap<Key, unknown>,
  E extends SortedMap<Key, unknown>,
  K extends KeySchema,
  V extends Constraint
>(
  key: K,
  value: V,
  { annotations, is, of }: Class<A & E>
) =>
  Schema.declareConstructor<A, E>()(
    [key, value],
    ([key, value]) => {
      const parse = parserOf(key, value, of)
      return (input, ast, options) =>
        is(input)
          ? Effect.mapErrorEager(
            parse(input, options),
            (issue) => new SchemaIssue.Composite(ast, [new SchemaIssue.Pointer(["entries"], issue)], input, options)
          )
          : Effect.fail(new SchemaIssue.InvalidType(ast, input, options))
    },
    {
      representation: { id: schemaId, payload: null },
      ...annotations,
      toCodec: ([key, value]) =>
        Schema.link<E>()(
          Schema.Array(Schema.Tuple([key, value])),
          SchemaTransformation.transform({
            decode: (entries): E => of(fromIterable(entries)),
            encode: (map) => Array.from(map)
          })
        )
    }
  )
