/** Copies one level of a value, and has the tracker watch the copy. Its parts are lent by the given functions. */
import * as HashMap from "effect/HashMap"
import * as HashSet from "effect/HashSet"
import * as Option from "effect/Option"
import type * as SchemaAST from "effect/SchemaAST"
import { tryOr } from "../../../primitives/resourceErrors.ts"
import { isObject } from "../../../schema/ast/shape.ts"
import type { Codec } from "../../../schema/codec/parsers/uncheckedCodec.ts"
import { SortedMap } from "../../../sortedMap/sortedMap.ts"
import { keyMapOf, setOf } from "../../../state/normalize/collectionDiff.ts"
import { textCodec } from "../../../state/normalize/fixedPoint.ts"
import { lengthOf } from "../../../state/snapshot/streamingEncoder.ts"
import * as LazyTrees from "./lazyTrees.ts"
import type { Tracker } from "./tracker.ts"

/** Returns a copy of an object, or the object itself if it can be shared. */
export type Lend = (value: object, tracker: Tracker) => object

type Fields = Record<string, unknown>

/** Copying this many bytes, or encoding this many characters, costs about as much as copying one value. */
const bytesPerValue = 128
const charactersPerValue = 8

/** Text beyond this length exceeds every allowance. */
const maxLength = 2 ** 21

export const lent = (lend: Lend, value: unknown, tracker: Tracker): unknown =>
  isObject(value) ? lend(value, tracker) : value

const isSame = (one: ArrayLike<unknown>, other: ArrayLike<unknown>): boolean => {
  if (one.length !== other.length) return false
  for (let at = 0; at < one.length; at++) if (!Object.is(one[at], other[at])) return false
  return true
}

/** `partsOf` lists the direct parts of the copy. */
const watched = <A>(copy: A, tracker: Tracker, name: string, partsOf: (copy: A) => ArrayLike<unknown>): A => {
  const parts = partsOf(copy)
  tracker.watch(() => isSame(parts, partsOf(copy)) ? undefined : name)
  return copy
}

const describe = (field: string | undefined) => field === undefined ? undefined : `the field ${JSON.stringify(field)}`

const changedField = (before: Fields, after: Fields): string | undefined => {
  for (const name in after) if (!Object.is(before[name], after[name])) return name
  for (const name in before) if (!(name in after)) return name
  return undefined
}

const lentFields = (struct: object, tracker: Tracker, lenderOf: (name: string) => Lend): Fields => {
  const fields: Fields = { ...struct }
  for (const name in fields) {
    const value = fields[name]
    if (isObject(value)) fields[name] = lenderOf(name)(value, tracker)
  }
  return fields
}

const watchedFields = (fields: Fields, tracker: Tracker): object => {
  const copy = { ...fields }
  tracker.watch(() => describe(changedField(fields, copy)))
  return copy
}

export const ofStruct =
  (size: number, lenderOf: (name: string) => Lend, isFrozen: boolean): Lend => (struct, tracker) =>
    tracker.affords(size, isFrozen) ? watchedFields(lentFields(struct, tracker, lenderOf), tracker) : struct

const ofFlat = <A extends object>(all: A, size: number, isFrozen: boolean, tracker: Tracker, copy: () => object) =>
  tracker.limiting(isFrozen, () => tracker.affords(size, isFrozen) ? copy() : all)

export const ofRecord = (lend: Lend, isFrozen: boolean): Lend => (record, tracker) => {
  const copy = () => watchedFields(lentFields(record, tracker, () => lend), tracker)
  return ofFlat(record, Object.keys(record).length, isFrozen, tracker, copy)
}

export const ofArray = (lenderAt: (index: number) => Lend, isFrozen: boolean): Lend => (array, tracker) => {
  const all: ReadonlyArray<unknown> = Object(array)
  return ofFlat(all, all.length, isFrozen, tracker, () => {
    const copy = [...all].map((each, at) => lent(lenderAt(at), each, tracker))
    return watched(copy, tracker, "an array", (elements) => [...elements])
  })
}

export const ofOption = (lend: Lend): Lend => (option, tracker) =>
  Option.isOption(option) && Option.isSome(option)
    ? watched(Option.some(lent(lend, option.value, tracker)), tracker, "an Option", Option.toArray)
    : option

/** Lends any map or set. */
export const ofCollection = (lendKey: Lend, lendValue: Lend, isFrozen: boolean): Lend => (all, tracker) => {
  const entry: LazyTrees.LendEntry = ([key, value]) => [lent(lendKey, key, tracker), lent(lendValue, value, tracker)]
  if (all instanceof SortedMap) return LazyTrees.ofSorted(all, tracker, (row) => lendValue(row, tracker))
  if (all instanceof Map) {
    const copy = () =>
      watched(new Map(Array.from(all, entry)), tracker, "a Map", (map) => [...map.keys(), ...map.values()])
    return ofFlat(all, all.size, isFrozen, tracker, copy)
  }
  if (all instanceof Set) {
    const members = () => Array.from(all, (member) => lent(lendKey, member, tracker))
    return ofFlat(
      all,
      all.size,
      isFrozen,
      tracker,
      () => watched(new Set(members()), tracker, "a Set", (set) => [...set])
    )
  }
  if (HashMap.isHashMap(all)) return LazyTrees.ofHashed(all, tracker, entry)
  return HashSet.isHashSet(all) ? setOf(LazyTrees.ofHashed(keyMapOf(all), tracker, entry)) : all
}

/** Only the declared fields are watched, because the others may be caches. */
export const ofInstance =
  (
    { decode, encode }: Codec,
    names: ReadonlyArray<string>,
    lenderOf: (name: string) => Lend,
    isFrozen: boolean
  ): Lend =>
  (instance, tracker) => {
    if (!tracker.affords(names.length, isFrozen)) return instance
    const encoded: Fields = Object(encode(instance))
    const declared = names.filter((name) => Object.hasOwn(encoded, name)).map((name) => [name, encoded[name]])
    const fields = lentFields(Object.fromEntries(declared), tracker, lenderOf)
    const copy: Fields = Object(decode(fields))
    // A constructor copies its fields once more, and nothing watches those copies.
    for (const name in fields) if (copy[name] !== fields[name]) Reflect.set(copy, name, fields[name])
    const values = names.map((name) => copy[name])
    tracker.watch(() => describe(names.find((name, at) => !Object.is(copy[name], values[at]))))
    return copy
  }

export const ofDate = (date: Date, tracker: Tracker): object =>
  watched(new Date(date.getTime()), tracker, "a Date", (copy) => [copy.getTime()])

export const ofBytes = (bytes: Uint8Array, tracker: Tracker): object =>
  tracker.affords(bytes.length / bytesPerValue, false)
    ? watched(bytes.slice(), tracker, "a Uint8Array", (copy) => copy.slice())
    : bytes

/** Only its schema can copy an instance of an unknown class, which may have private fields. */
export const byText = (ast: SchemaAST.AST): Lend => {
  const { read, write } = textCodec(ast)
  return (value, tracker) => {
    if (!tracker.affords(lengthOf(value, maxLength) / charactersPerValue, false)) return value
    const copy: object = Object(read(write(value)))
    return watched(copy, tracker, "an instance of a class", () => [tryOr(() => write(copy), undefined)])
  }
}
