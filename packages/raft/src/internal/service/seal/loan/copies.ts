/** Copies one level of a value, and has the ledger watch the copy. The parts are lent by the functions that it gets. */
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
import type { Ledger } from "./ledger.ts"

/** Returns a copy of an object, or the object itself if it can be shared. */
export type Lend = (value: object, ledger: Ledger) => object

type Fields = Record<string, unknown>

/** Copying this many bytes, or encoding this many characters, costs about as much as copying one value. */
const bytesPerValue = 128
const charactersPerValue = 8

/** Text beyond this length exceeds every allowance. */
const maxLength = 2 ** 21

export const lent = (lend: Lend, value: unknown, ledger: Ledger): unknown =>
  isObject(value) ? lend(value, ledger) : value

const isSame = (one: ArrayLike<unknown>, other: ArrayLike<unknown>): boolean => {
  if (one.length !== other.length) return false
  for (let at = 0; at < one.length; at++) if (!Object.is(one[at], other[at])) return false
  return true
}

/** `partsOf` lists the direct parts of the copy. */
const watched = <A>(copy: A, ledger: Ledger, name: string, partsOf: (copy: A) => ArrayLike<unknown>): A => {
  const parts = partsOf(copy)
  ledger.watch(() => isSame(parts, partsOf(copy)) ? undefined : name)
  return copy
}

const describe = (field: string | undefined) => field === undefined ? undefined : `the field ${JSON.stringify(field)}`

const changedField = (before: Fields, after: Fields): string | undefined => {
  for (const name in after) if (!Object.is(before[name], after[name])) return name
  for (const name in before) if (!(name in after)) return name
  return undefined
}

const lentFields = (struct: object, ledger: Ledger, lenderOf: (name: string) => Lend): Fields => {
  const fields: Fields = { ...struct }
  for (const name in fields) {
    const value = fields[name]
    if (isObject(value)) fields[name] = lenderOf(name)(value, ledger)
  }
  return fields
}

const watchedFields = (fields: Fields, ledger: Ledger): object => {
  const copy = { ...fields }
  ledger.watch(() => describe(changedField(fields, copy)))
  return copy
}

export const ofStruct = (size: number, lenderOf: (name: string) => Lend, isFrozen: boolean): Lend => (struct, ledger) =>
  ledger.affords(size, isFrozen) ? watchedFields(lentFields(struct, ledger, lenderOf), ledger) : struct

const ofFlat = <A extends object>(all: A, size: number, isFrozen: boolean, ledger: Ledger, copy: () => object) =>
  ledger.limiting(isFrozen, () => ledger.affords(size, isFrozen) ? copy() : all)

export const ofRecord = (lend: Lend, isFrozen: boolean): Lend => (record, ledger) => {
  const copy = () => watchedFields(lentFields(record, ledger, () => lend), ledger)
  return ofFlat(record, Object.keys(record).length, isFrozen, ledger, copy)
}

export const ofArray = (lenderAt: (index: number) => Lend, isFrozen: boolean): Lend => (array, ledger) => {
  const all: ReadonlyArray<unknown> = Object(array)
  return ofFlat(all, all.length, isFrozen, ledger, () => {
    const copy = [...all].map((each, at) => lent(lenderAt(at), each, ledger))
    return watched(copy, ledger, "an array", (elements) => [...elements])
  })
}

export const ofOption = (lend: Lend): Lend => (option, ledger) =>
  Option.isOption(option) && Option.isSome(option)
    ? watched(Option.some(lent(lend, option.value, ledger)), ledger, "an Option", Option.toArray)
    : option

/** Lends any map or set. */
export const ofCollection = (lendKey: Lend, lendValue: Lend, isFrozen: boolean): Lend => (all, ledger) => {
  const entry: LazyTrees.LendEntry = ([key, value]) => [lent(lendKey, key, ledger), lent(lendValue, value, ledger)]
  if (all instanceof SortedMap) return LazyTrees.ofSorted(all, ledger, (row) => lendValue(row, ledger))
  if (all instanceof Map) {
    const copy = () =>
      watched(new Map(Array.from(all, entry)), ledger, "a Map", (map) => [...map.keys(), ...map.values()])
    return ofFlat(all, all.size, isFrozen, ledger, copy)
  }
  if (all instanceof Set) {
    const members = () => Array.from(all, (member) => lent(lendKey, member, ledger))
    return ofFlat(
      all,
      all.size,
      isFrozen,
      ledger,
      () => watched(new Set(members()), ledger, "a Set", (set) => [...set])
    )
  }
  if (HashMap.isHashMap(all)) return LazyTrees.ofHashed(all, ledger, entry)
  return HashSet.isHashSet(all) ? setOf(LazyTrees.ofHashed(keyMapOf(all), ledger, entry)) : all
}

/** Only the declared fields are watched, because the others may be caches. */
export const ofInstance =
  (
    { decode, encode }: Codec,
    names: ReadonlyArray<string>,
    lenderOf: (name: string) => Lend,
    isFrozen: boolean
  ): Lend =>
  (instance, ledger) => {
    if (!ledger.affords(names.length, isFrozen)) return instance
    const encoded: Fields = Object(encode(instance))
    const declared = names.filter((name) => Object.hasOwn(encoded, name)).map((name) => [name, encoded[name]])
    const fields = lentFields(Object.fromEntries(declared), ledger, lenderOf)
    const copy: Fields = Object(decode(fields))
    // A constructor copies its fields once more, and nothing watches those copies.
    for (const name in fields) if (copy[name] !== fields[name]) Reflect.set(copy, name, fields[name])
    const values = names.map((name) => copy[name])
    ledger.watch(() => describe(names.find((name, at) => !Object.is(copy[name], values[at]))))
    return copy
  }

export const ofDate = (date: Date, ledger: Ledger): object =>
  watched(new Date(date.getTime()), ledger, "a Date", (copy) => [copy.getTime()])

export const ofBytes = (bytes: Uint8Array, ledger: Ledger): object =>
  ledger.affords(bytes.length / bytesPerValue, false)
    ? watched(bytes.slice(), ledger, "a Uint8Array", (copy) => copy.slice())
    : bytes

/** Only its schema can copy an instance of an unknown class, which may have private fields. */
export const byText = (ast: SchemaAST.AST): Lend => {
  const { read, write } = textCodec(ast)
  return (value, ledger) => {
    if (!ledger.affords(lengthOf(value, maxLength) / charactersPerValue, false)) return value
    const copy: object = Object(read(write(value)))
    return watched(copy, ledger, "an instance of a class", () => [tryOr(() => write(copy), undefined)])
  }
}
