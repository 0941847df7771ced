/**
 * Detects data that a union schema loses. A union uses the first member that matches. For example, `{ a } | { a, b }`
 * drops the field `b`, and `String | Date` decodes an encoded date as a string.
 */
import * as Chunk from "effect/Chunk"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import * as SchemaParser from "effect/SchemaParser"
import { isExhaustion, tryOr } from "../../../primitives/resourceErrors.ts"
import { indexesOf } from "../../../table/table.ts"
import {
  classFieldsOf,
  fieldOf,
  hasCheckedKeyParts,
  hasOverlap,
  idOf,
  isEmptyStruct,
  isEncodedLiteral,
  membersOf,
  partsOf,
  some,
  someLinked,
  structOf
} from "../../ast/schemaAst.ts"
import { hasField, isObject, kindOf } from "../../ast/shape.ts"
import { collectAll } from "../../values/collectionBuilder.ts"
import { effectFieldsOf, namesOf } from "../../values/fieldNames.ts"
import { isCollection } from "../../values/isCollection.ts"
import { mapWrapped, wrappedIn } from "../../values/wrappedValues.ts"
import { type Options, stackSafe } from "../parsers/stackSafe.ts"

type AST = SchemaAST.AST

/** Whether a type retains every field of an object. */
export const isOpen = (ast: AST): boolean =>
  ["Any", "Unknown", "ObjectKeyword"].includes(ast._tag) || idOf(ast) === "effect/schema/Json"
  || isEmptyStruct(ast)

/** Whether two structs require different literals for one field. */
const haveDiscriminant = (one: SchemaAST.Objects, other: SchemaAST.Objects): boolean =>
  one.propertySignatures.some(({ name, type }) => {
    const second = fieldOf(other, name)
    if (second === undefined || (SchemaAST.isOptional(type) && SchemaAST.isOptional(second))) return false
    return membersOf(type).every((a) =>
      membersOf(second).every((b) => a._tag === "Literal" && b._tag === "Literal" && a.literal !== b.literal)
    )
  })

const canDropFields = (ast: AST): boolean => !isOpen(ast) && some(ast, ({ _tag }) => _tag === "Objects")

/** Conservative: whether the member `first` may drop fields from a value that also matches `later`. */
const mayShadow = (first: AST, later: AST): boolean => {
  if (isOpen(later)) return true
  const one = structOf(first) ?? first
  const other = structOf(later) ?? later
  if (one._tag === "Objects" && other._tag === "Objects") return !haveDiscriminant(one, other)
  return one._tag === other._tag && idOf(one) === idOf(other)
}

/** Whether a type has a union whose members can match the same value and retain different fields of it. */
export const hasAmbiguousUnion = (ast: AST): boolean =>
  some(ast, (each) =>
    each._tag === "Union" &&
    membersOf(each).some((first, index, all) =>
      canDropFields(first) && all.slice(index + 1).some((later) => mayShadow(first, later))
    ))

/**
 * The schemas that a value passes through when it is encoded. Empty for a class, because `partsOf` already returns its
 * struct.
 */
const linksOf = (ast: AST): ReadonlyArray<AST> =>
  structOf(ast) === undefined ? ast.encoding?.map(({ to }) => to) ?? [] : []

const hasAmbiguousLink = (ast: AST, seen = new Set<AST>()): boolean =>
  some(ast, (each) => linksOf(each).some((to) => hasAmbiguousUnion(to) || hasAmbiguousLink(to, seen.add(each))), seen)

const cached = (test: (ast: AST) => boolean): (ast: AST) => boolean => {
  const results = new WeakMap<AST, boolean>()
  return (ast) => {
    const result = results.get(ast) ?? test(ast)
    results.set(ast, result)
    return result
  }
}

/** Whether encoding or decoding may select a union member that drops fields. */
export const isAmbiguous = cached((ast) => {
  const schema = Schema.make<Schema.Codec<unknown, unknown>>(ast)
  return hasAmbiguousUnion(ast) || hasAmbiguousLink(ast) || hasOverlap(schema)
    || hasAmbiguousUnion(SchemaAST.toEncoded(Schema.toCodecJson(schema).ast))
})

/** Whether a type's values are instances, such as dates, maps or objects of a custom class. */
const isInstanceType = (ast: AST): boolean => ast._tag === "Declaration" && !isOpen(ast)

/** Conservative: whether a union may confuse two members, one of which is an instance type such as `Date`. */
const mayConfuseTypes = (first: AST, later: AST): boolean => {
  const one = structOf(first) ?? first
  const other = structOf(later) ?? later
  return (isInstanceType(first) || isInstanceType(later))
    && !(one._tag === "Objects" && other._tag === "Objects" && haveDiscriminant(one, other))
}

/**
 * Whether a union has a `Schema.Void` member. If no earlier member matches, `Void` converts any value to undefined.
 */
export const hasVoidMember = cached((ast) => {
  const tags = membersOf(ast).map(({ _tag }) => _tag)
  return tags.includes("Void") && tags.some((tag) => tag !== "Void" && tag !== "Undefined" && tag !== "Null")
})

/** Whether `findAnyLoss` can report anything for a schema. */
export const mayLoseContent = cached((ast) =>
  isAmbiguous(ast) || someLinked(ast, hasVoidMember) || someLinked(ast, (each) =>
    each._tag === "Union" &&
    objectMembersOf([each], true).some((first, index, all) =>
      all.slice(index + 1).some((later) => mayConfuseTypes(first, later))
    ))
)

/** Flattens a union into its members. A nested union with a transformation of its own counts as one member. */
const alternativesOf = (ast: AST, seen = new Set<AST>()): ReadonlyArray<AST> => {
  if (ast._tag !== "Union" && ast._tag !== "Suspend") return [ast]
  if (seen.has(ast)) return []
  return partsOf(ast).flatMap((part) => part.encoding === undefined ? alternativesOf(part, seen.add(ast)) : [part])
}

const jsonCodecOf = (ast: AST): AST => Schema.toCodecJson(Schema.make<Schema.Codec<unknown, unknown>>(ast)).ast

const jsonOf = (ast: AST): ReadonlyArray<AST> => membersOf(SchemaAST.toEncoded(jsonCodecOf(ast)))

const jsonTypeOf = (json: AST): string =>
  json._tag === "Literal" ? typeof json.literal : json._tag === "TemplateLiteral" ? "string" : json._tag.toLowerCase()

/** Conservative: whether some JSON value matches both JSON schemas. */
const mayIntersect = (one: AST, other: AST): boolean => {
  if (isOpen(one) || isOpen(other)) return true
  if (one._tag === "Objects" && other._tag === "Objects") return !haveDiscriminant(one, other)
  if (one._tag === "Literal" && other._tag === "Literal") return one.literal === other.literal
  const typesOf = (json: AST) => json._tag === "Enum" ? ["string", "number"] : [jsonTypeOf(json)]
  return typesOf(one).some((type) => typesOf(other).includes(type))
}

/** Whether a type decodes JSON unchanged, except that null may become undefined. */
const isVerbatim = (ast: AST): boolean =>
  ast.encoding === undefined && (["Null", "Undefined", "Void"].includes(ast._tag) || isOpen(ast))

/** Whether two members of a union may decode the same JSON to different values, other than null and undefined. */
const hasCollision = cached((ast) => {
  const alternatives = alternativesOf(ast)
  return alternatives.length > 1 && alternatives.map((member) => {
    const converts = some(jsonCodecOf(member), ({ encoding }) => encoding !== undefined)
    return { member, converts, json: jsonOf(member) }
  }).some((one, _, all) =>
    one.converts && all.some((other) =>
      other !== one && !(isVerbatim(one.member) && isVerbatim(other.member))
      && one.json.some((a) => other.json.some((b) => mayIntersect(a, b)))
    )
  )
})

/** Whether `findChangedValue` can report anything for a schema. */
export const mayChangeValue = cached((ast) => someLinked(ast, hasCollision))

const parserOf = (ast: AST) =>
  SchemaParser.decodeUnknownSync(Schema.make<Schema.Codec<unknown, unknown>>(stackSafe(ast)))

const validators = new WeakMap<AST, (value: unknown, options: Options) => unknown>()

export type Memo = NonNullable<Options["memo"]>

/**
 * Whether a value matches a type. Ignores checks: to TypeScript, a field is declared even if its value fails a check.
 */
export const matches = (ast: AST, value: unknown, memo: Memo): boolean => {
  const validate = validators.get(ast)
    ?? parserOf(SchemaAST.toType(ast))
  validators.set(ast, validate)
  try {
    validate(value, { disableChecks: true, memo })
    return true
  } catch (error) {
    if (isExhaustion(error)) throw error
    return false
  }
}

/** Returns the types that an object's schema declares for the field or element `name`. */
const typesAt = (ast: AST, name: string): ReadonlyArray<AST> => {
  if (isOpen(ast)) return [Schema.Any.ast]
  if (ast._tag === "Arrays") return [ast.elements[Number(name)] ?? ast.rest].flat()
  const struct = classFieldsOf(ast) ?? ast
  if (struct._tag !== "Objects") return partsOf(ast)
  const declared = struct.propertySignatures.filter((field) => field.name === name)
  return (declared.length > 0 ? declared : struct.indexSignatures).map(({ type }) => type)
}

/** Extends `names` with the fields of `value` that are declared by a struct in `types`, including getters. */
const withDeclared = (
  names: ReadonlyArray<string>,
  types: ReadonlyArray<AST>,
  value: object
): ReadonlyArray<string> => {
  const declared = types.flatMap((type) => type._tag === "Objects" ? type.propertySignatures : [])
  return [...new Set([...names, ...declared.map(({ name }) => String(name)).filter((name) => hasField(value, name))])]
}

/** Whether a type may declare the elements of a byte array as fields. If not, the bytes can be skipped. */
const mayDeclareIndexes = (ast: AST): boolean =>
  typesAt(ast, "0").length > 0
  || (ast._tag === "Objects" && ast.propertySignatures.some(({ name }) => /^\d+$/.test(String(name))))

/** The type of a collection's elements. A map's elements are pairs. */
const elementOf = (ast: AST): ReadonlyArray<AST> => {
  if (ast._tag !== "Declaration") return []
  const types = ast.typeParameters
  return types.length > 1 ? [new SchemaAST.Arrays(false, types, [])] : types
}

/** Flattens types into the union members that can have fields. `withInstances` adds types such as `Date`. */
const objectMembersOf = (types: ReadonlyArray<AST>, withInstances = false): ReadonlyArray<AST> =>
  [...new Set(types.flatMap((type) => membersOf(type)))].filter((type) =>
    isOpen(type) || partsOf(type).length > 0 || (withInstances && isInstanceType(type))
  )

const matchingOf = (members: ReadonlyArray<AST>, value: object, memo: Memo): ReadonlyArray<AST> =>
  members.length > 1 ? members.filter((type) => matches(type, value, memo)) : members

/**
 * Whether a union may drop fields of a value. `types` are the value's declared types, `members` are their union
 * members, and `matching` are the members that the value matches.
 */
type IsAtRisk = (types: ReadonlyArray<AST>, members: ReadonlyArray<AST>, matching: ReadonlyArray<AST>) => boolean

/** Returns the value to count in place of `value`, given the members that it matches. */
type Expected = (matching: ReadonlyArray<AST>, value: unknown) => unknown

interface Counting {
  readonly isAtRisk: IsAtRisk
  readonly expected?: Expected
  readonly countsTags: boolean
  /** Whether to count the type of each instance too, and to look inside the containers of `wrappedValues.ts`. */
  readonly countsTypes?: boolean
  /** Whether to count the value of each primitive too. */
  readonly countsValues?: boolean
  /** Whether to visit inherited and non-enumerable fields too, as Effect's codecs do. */
  readonly readsInherited?: boolean
  readonly onInherited?: (path: string) => void
  /** The cause to report for a loss. By default, the message names a union as the cause. */
  readonly reason?: string
}

const allowsUndefined = (ast: AST): boolean =>
  membersOf(ast).some(({ _tag }) => _tag === "Undefined" || _tag === "Void")

/** Returns the union member that encodes a value, as a list of at most one. */
const encodersOf = (types: ReadonlyArray<AST>, value: unknown): ReadonlyArray<AST> =>
  types.flatMap((type) => type.encoding === undefined ? alternativesOf(type) : [type])
    .filter((member) => Schema.is(Schema.make(member))(value)).slice(0, 1)

/** In a key of `countFields`, separates the path from the type ID or value that follows. */
const typeMark = "\0"

/**
 * Counts the fields of `root` by path, so that callers can compare the counts before and after a conversion. Counts
 * only declared fields, and only inside objects that `isAtRisk` selects. The elements of a map or set share one path,
 * because their order may change. The ID of an instance type is its index in `ids`.
 */
const countFields = (ast: AST, root: unknown, counting: Counting, ids: Array<AST> = []): Map<string, number> => {
  const { countsTags, countsTypes = false, countsValues = false, expected, isAtRisk } = counting
  const counts = new Map<string, number>()
  const memo: Memo = new Map()
  const count = (path: string) => counts.set(path, (counts.get(path) ?? 0) + 1)
  const visit = (types: ReadonlyArray<AST>, value: unknown, path: string, isCounted: boolean): void => {
    if (countsValues && (value === null || value === undefined) && types.some(allowsUndefined)) {
      // JSON has one value for null and undefined, so they count as equal.
      if (types.some((type) => hasCollision(type) && !SchemaAST.isOptional(type))) count(`${path}${typeMark}nullish`)
      return
    }
    if (types.length === 0 || value === undefined) return
    if (isCounted) count(path)
    if (countsTypes && types.some(hasVoidMember)) count(path + typeMark)
    if (!isObject(value)) {
      // A tag that is not in the JSON may be decoded as another tag, so its value counts too.
      if (isCounted && countsTags && types.some(isEncodedLiteral)) count(`${path}=${String(value)}`)
      if (countsValues && (isCounted || isAtRisk(types, [], []))) {
        const own = expected === undefined ? value : expected(encodersOf(types, value), value)
        count(`${path}${typeMark}${typeof own} ${isObject(own) ? "" : String(own)}`)
      }
      return
    }
    const members = objectMembersOf(types, countsTypes)
    const matching = matchingOf(members, value, memo)
    if (matching.length === 0) return
    const areCounted = isCounted || isAtRisk(types, members, matching)
    const whole = areCounted && expected !== undefined ? expected(matching, value) : value
    if (!isObject(whole)) return
    if (countsValues && areCounted) count(`${path}${typeMark}object `)
    for (const type of countsTypes && areCounted ? matching.filter(isInstanceType) : []) {
      if (!ids.includes(type)) ids.push(type)
      count(`${path}${typeMark}${ids.indexOf(type)}`)
    }
    const wrapped = countsTypes ? wrappedIn(whole) : undefined
    if (wrapped !== undefined) {
      for (const part of wrapped) visit(matching.flatMap(partsOf), part, `${path}.*`, areCounted)
    } else if ((isCollection(whole) && !Array.isArray(whole)) || Chunk.isChunk(whole)) {
      const elements = matching.flatMap(elementOf)
      for (const element of whole) visit(elements, element, `${path}.*`, areCounted)
    } else if (!ArrayBuffer.isView(whole) || (!countsValues && matching.some(mayDeclareIndexes))) {
      const own = namesOf(whole)
      for (const name of counting.readsInherited === true ? withDeclared(own, matching, whole) : own) {
        const field: unknown = Reflect.get(whole, name)
        if (!Object.hasOwn(whole, name) && !own.includes(name)) counting.onInherited?.(`${path}.${name}`)
        visit(matching.flatMap((type) => typesAt(type, name)), field, `${path}.${name}`, areCounted)
      }
    }
  }
  visit([ast], root, "", false)
  return counts
}

/**
 * Describes what `value` lost in its conversion to `result`. `pathOf` converts the path within `value` to the path to
 * report. Each segment of a path starts with a dot.
 */
type Finder = (ast: AST, value: unknown, result: unknown, pathOf?: (path: string) => string) => string | undefined

const finderOf = (counting: Counting): Finder => (ast, value, result, pathOf = (path) => path) => {
  const ids: Array<AST> = []
  const declared = countFields(ast, value, counting, ids)
  const { countsTypes = false, countsValues = false, readsInherited = false } = counting
  const all = { isAtRisk: () => true, countsTags: true, countsTypes, countsValues, readsInherited }
  const retained = declared.size === 0 ? declared : countFields(ast, result, all, ids)
  const lost = [...declared].filter(([path, count]) => (retained.get(path) ?? 0) < count)
  const [path] = lost.find(([path]) => !path.includes(typeMark)) ?? lost[0] ?? []
  if (path === undefined) return undefined
  const [relative = "", type] = path.split(typeMark)
  const field = pathOf(relative)
  if (counting.reason !== undefined) return `would lose ${field.slice(1)}, because ${counting.reason}`
  if (countsValues) {
    const what = field === "" ? "its value" : `the value of ${field.slice(1)}`
    return `would lose ${what}, because another member of a union has the same JSON. Use tagged members`
  }
  const what = type === undefined ? `the field ${field.slice(1)}` : `the type of ${field.slice(1) || "its value"}`
  return `would lose ${what}, because several members of a union match. Use tagged members`
}

const matchesSeveral: IsAtRisk = (_types, _members, matching) => matching.length > 1

/**
 * Like `matchesSeveral`, but also considers the encoded form. For example, an instance matches only one class, but its
 * JSON may match several.
 */
const mayChangeMember = (isSuspect: (ast: AST) => boolean): IsAtRisk => (types, members, matching) =>
  matching.length > 1 || (members.length > 1 && types.some(isSuspect))
  || members.some((member) => linksOf(member).some(isSuspect))

/**
 * Encodes and decodes a value with its own union member, so that fields omitted on purpose are not reported as lost.
 * Converts the value only if exactly one member matches and that member is unambiguous.
 */
const asConverted = (isSuspect: (ast: AST) => boolean): Expected => ([only, ...others], value) => {
  if (only === undefined || others.length > 0 || isSuspect(only)) return value
  const codec = Schema.toCodecJson(Schema.make<Schema.Codec<unknown, unknown>>(only))
  return tryOr(() => parserOf(codec.ast)(parserOf(Schema.flip(codec).ast)(value)), value)
}

/** Creates a `Finder` that runs a cheap test first, and uses `asConverted` only to confirm a loss. */
const lossFinderOf = (isSuspect: (ast: AST) => boolean, options?: Partial<Counting>): Finder => {
  const counting = { isAtRisk: mayChangeMember(isSuspect), countsTags: true, ...options }
  const findMissing = finderOf(counting)
  const findDropped = finderOf({ ...counting, expected: asConverted(isSuspect) })
  return (...args) => findMissing(...args) === undefined ? undefined : findDropped(...args)
}

/**
 * Compares `value` with its converted form `result`, and describes a declared field that was lost. Ignores fields that
 * a schema omits on purpose. For example, `Schema.Defect` omits an error's `code`.
 */
export const findLostField = lossFinderOf(isAmbiguous)

/** Like `findLostField`, but includes inherited fields and lost types. Log replay depends on its results. */
export const findAnyLoss = lossFinderOf(mayLoseContent, { countsTypes: true, readsInherited: true })

/** Returns the path of the first declared field that is inherited, such as a getter of a class. */
export const findInheritedField = (ast: AST, value: unknown): string | undefined => {
  let first: string | undefined
  const onInherited = (path: string) => void (first ??= path.slice(1))
  countFields(ast, value, { isAtRisk: () => false, countsTags: false, readsInherited: true, onInherited })
  return first
}

/** Like `hasCollision`, but also checks the unions on the encoded side of a transformation. */
const isColliding = cached((ast) =>
  [ast, ...alternativesOf(ast)].some((each) => hasCollision(each) || linksOf(each).some(mayChangeValue))
)

/** Describes a value that one union member encodes and another member decodes, such as a date that becomes a string. */
export const findChangedValue = lossFinderOf(mayChangeValue, {
  isAtRisk: (types) => types.some(isColliding),
  countsTypes: true,
  countsValues: true,
  readsInherited: true
})

/**
 * Like `findLostField`, but checks only values that match several members. Normalization finds other losses by
 * comparison. This function's results must never change, because logged entries depend on them.
 */
export const findShadowedField = finderOf({ isAtRisk: matchesSeveral, countsTags: false })

/** Describes a record entry that is dropped because a part of its template literal key fails a check. */
export const findLostKey = finderOf({
  isAtRisk: (_types, _members, matching) => matching.some(isCheckedRecord),
  countsTags: false,
  countsTypes: true,
  readsInherited: true,
  reason: "the key fails a check"
})

const isCheckedRecord = cached((ast) =>
  ast._tag === "Objects" && ast.indexSignatures.length > 0 && hasCheckedKeyParts(ast)
)

/** Creates a conservative test: does any part of a JSON value match more than one union member? */
export const choiceTest = (ast: AST, jsonAst: AST): (json: unknown) => boolean => {
  // Always return true if a transformation may hide an ambiguous union, for example inside a JSON string.
  if (some(ast, (each) => linksOf(each).length > 0 && isAmbiguous(each))) return () => true
  return (json) => countFields(jsonAst, json, { isAtRisk: matchesSeveral, countsTags: false }).size > 0
}

/** Whether `undefined` and another value of an optional field both encode to null, as in `optional(NullOr(…))`. */
const isOptionalNullable = cached((ast) =>
  SchemaAST.isOptional(ast) && ast.encoding === undefined && allowsUndefined(ast)
  && alternativesOf(ast).some((member) =>
    !allowsUndefined(member) && jsonOf(member).some((json) => json._tag === "Null" || isOpen(json))
  )
)

interface Stripping {
  readonly memo: Memo
  /** The number of fields that `omittingUndefined` has removed. If set, `strip` copies only objects that changed. */
  omitted?: number
}

const strip = (types: ReadonlyArray<AST>, value: unknown, stripping: Stripping): unknown => {
  const before = stripping.omitted
  const copy = stripParts(types, value, stripping)
  return before !== undefined && before === stripping.omitted ? value : copy
}

const keeps = (types: ReadonlyArray<AST>, field: unknown, stripping: Stripping): boolean => {
  // Keep an undeclared field only for `omittingUndefined`, whose encoder may read it through a method or getter.
  if (types.length === 0) return stripping.omitted !== undefined
  if (stripping.omitted === undefined || field !== undefined || !types.every(isOptionalNullable)) return true
  stripping.omitted++
  return false
}

/**
 * Whether a custom encoder receives the instance of a `Schema.Class`, and so may read more than its declared fields.
 */
const encodesInstance = (ast: AST): boolean =>
  classFieldsOf(ast) !== undefined && ast.encoding !== undefined && ast.encoding[0].to !== classFieldsOf(ast)

/** Creates the prototype for a copy whose getters and methods run on the original, which may have private fields. */
const delegateTo = (original: object): object =>
  new Proxy(Object.create(original), {
    get: (_, name) => {
      const member: unknown = Reflect.get(original, name)
      return typeof member === "function" && name !== "constructor" ? member.bind(original) : member
    }
  })

const stripParts = (types: ReadonlyArray<AST>, value: unknown, stripping: Stripping): unknown => {
  if (!isObject(value) || ArrayBuffer.isView(value)) return value
  const matching = matchingOf(objectMembersOf(types), value, stripping.memo)
  const [first] = matching
  if (first === undefined || matching.some(isOpen)) return value
  const typesOf = (name: string) => matching.flatMap((type) => typesAt(type, name))
  if (Array.isArray(value)) return value.map((element, index) => strip(typesOf(String(index)), element, stripping))
  const stripElement = (element: unknown) => strip(matching.flatMap(elementOf), element, stripping)
  if (Chunk.isChunk(value)) return Chunk.map(value, stripElement)
  const kind = kindOf(first)
  if (kind !== undefined && isCollection(value)) {
    return collectAll({ kind, indexes: indexesOf(first) }, Array.from(value, stripElement))
  }
  if (encodesInstance(first) && stripping.omitted !== undefined) return value
  if ((classFieldsOf(first) ?? first)._tag !== "Objects" && !Option.isOption(value) && !Result.isResult(value)) {
    return mapWrapped(
      value,
      (part, index) => strip(matching.flatMap((type) => partsOf(type)[index] ?? []), part, stripping)
    )
  }
  // A struct is copied to a plain object. Its getters run on the original, which may have private fields.
  const isStruct = matching.every(({ _tag }) => _tag === "Objects")
  const fields = withDeclared(effectFieldsOf(value) ?? Object.getOwnPropertyNames(value), matching, value)
    .filter((name) => keeps(typesOf(name), Reflect.get(value, name), stripping))
    .map((name) => [name, {
      value: strip(typesOf(name), Reflect.get(value, name), stripping),
      enumerable: Object.getOwnPropertyDescriptor(value, name)?.enumerable ?? isStruct
    }])
  const prototype = encodesInstance(first) ? delegateTo(value) : Reflect.getPrototypeOf(value)
  return Object.create(isStruct ? Object.prototype : prototype, Object.fromEntries(fields))
}

/** Copies a value, keeping only the fields that a matching union member declares. */
export const withoutUndeclared = (ast: AST, value: unknown): unknown => strip([ast], value, { memo: new Map() })

/** Makes an encoder omit an optional field that is undefined, if the field would otherwise be decoded as null. */
export const omittingUndefined = (ast: AST, encode: (value: unknown) => unknown): typeof encode => {
  if (!some(ast, isOptionalNullable)) return encode
  return (value) => {
    const copy = strip([ast], value, { memo: new Map(), omitted: 0 })
    try {
      return encode(copy)
    } catch (error) {
      if (copy === value || isExhaustion(error)) throw error
      // Retry with the original, because a check or transformation may read a private field that the copy lacks.
      return encode(value)
    }
  }
}
