/**
 * Normalizes a whole state a few rows at a time, with the result and the errors of `normalize.ts`.
 *
 * Every row is visited, even in a table that a migration has only passed on. The table's new schema may differ from the
 * old one, and the migration may have mutated a row or stored it twice.
 */
import { memoize } from "effect/Function"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"
import * as DerivedCache from "../../../shared/DerivedCache.ts"
import { isExhaustion } from "../../primitives/resourceErrors.ts"
import { mayBeOmitted } from "../../schema/ast/schemaAst.ts"
import { canGrow, isObject, isPlain, type Of, shapeOf } from "../../schema/ast/shape.ts"
import { hasVoidMember } from "../../schema/codec/lossless/ambiguousUnions.ts"
import { presentOf, presentSomeOf } from "../../schema/codec/lossless/presentValue.ts"
import { mayDropParts, ValidMaps } from "../../schema/codec/lossless/validMaps.ts"
import { collect, collectAll, sizeOf } from "../../schema/values/collectionBuilder.ts"
import { setField } from "../../schema/values/strictJson.ts"
import type { Steps } from "../../sortedMap/bulkLoad.ts"
import { isOfKind, normalizeCollection } from "../normalize/collections.ts"
import { runsCode } from "../normalize/constructorCheck.ts"
import * as Normalize from "../normalize/normalize.ts"
import { ownChecks } from "../normalize/roundTripCheck.ts"
import { CarriedFields } from "../normalize/sharedRows.ts"
import type { Findings } from "../normalize/stateRule.ts"
import { lengthOf } from "../snapshot/streamingEncoder.ts"

type AST = SchemaAST.AST

/** Normalizes a large value part by part. Returns undefined if the value must be normalized whole. */
type Split = (value: object, findings: Findings) => Steps<unknown>

/** A step normalizes about this many characters of JSON. */
const stepLength = 8 * 1024

const acceptOf = memoize(Normalize.make)

/** Returns the normalized value, or throws `Rejection`. The text of `findings.invalid` may lack its path. */
export function* normalize(ast: AST, value: unknown, findings: Findings): Steps<unknown> {
  return (yield* ifLarge(ast, value, findings)) ?? acceptOf(ast)(undefined, value, findings)
}

/** Returns undefined for a small value. It does so after an error too, so that the rule itself words the error. */
function* ifLarge(ast: AST, value: unknown, findings: Findings): Steps<unknown> {
  const { check, split } = planOf(ast)
  if (split === undefined || !isObject(value)) return undefined
  try {
    if (lengthOf(value, stepLength) < stepLength) return undefined
    const kept = yield* split(value, findings)
    if (kept !== undefined) findings.invalid ??= check?.(kept)
    return kept
  } catch (error) {
    if (isExhaustion(error)) throw error
    return undefined
  }
}

const planOf = memoize((ast: AST) => ({ check: ownChecks(ast), split: canGrow(ast) ? splitOf(ast) : undefined }))

const splitOf = (ast: AST): Split | undefined => {
  const shape = shapeOf(ast)
  switch (shape._tag) {
    case "Struct":
      return ofFields(ast, shape.fields, (value) => isPlain(value) || Schema.isSchema(value.constructor))
    case "Class":
      return ofFields(ast, shape.struct.propertySignatures, (value) => !runsCode(value, shape.struct))
    case "Record":
      return ofRecord(shape)
    case "Array":
      return ofArray(shape)
    case "Collection":
      return ofCollection(shape)
    case "Option":
      return ofSome(shape.value)
    case "Union":
      return shape.hasEncodedTag || shape.hasBigIntTag || hasVoidMember(ast) ? undefined : ofUnion(shape)
    case "Opaque": {
      if (mayDropParts(ast)) return undefined
      const some = presentSomeOf(ast)
      const present = presentOf(ast)
      return some === undefined ? present && splitOf(present) : ofSome(some)
    }
  }
}

/** The rule skips the large fields, because it receives them as the previous value too. */
const ofFields = (ast: AST, fields: Of<"Struct">["fields"], canCopy: (value: object) => boolean): Split =>
  function*(value, findings) {
    if (!canCopy(value)) return undefined
    const large = new CarriedFields()
    for (const { name, type } of fields) {
      const kept = yield* ifLarge(type, Reflect.get(value, name), findings)
      if (kept !== undefined) setField(large, String(name), kept)
    }
    const properties = { ...Object.getOwnPropertyDescriptors(value), ...Object.getOwnPropertyDescriptors(large) }
    return acceptOf(ast)(large, Object.create(Object.getPrototypeOf(value), properties), findings)
  }

const ofSome = (ast: AST): Split =>
  function*(option, findings) {
    const kept = Option.isOption(option) ? yield* ifLarge(ast, Option.getOrUndefined(option), findings) : undefined
    return kept === undefined ? undefined : Option.some(kept)
  }

const ofUnion = ({ indexOf, members }: Of<"Union">): Split =>
  function*(value, findings) {
    const member = members[indexOf(value)]
    return member && (yield* ifLarge(member, value, findings))
  }

function* batchesOf<A>(elements: Iterable<A>, contentOf = (element: A): unknown => element): Generator<Array<A>> {
  let batch: Array<A> = []
  let length = 0
  for (const element of elements) {
    batch.push(element)
    length += 8 + lengthOf(contentOf(element), stepLength)
    if (length < stepLength) continue
    yield batch
    batch = []
    length = 0
  }
  yield batch
}

const ofRecord = ({ key, value }: Of<"Record">): Split =>
  function*(record, findings) {
    if (!isPlain(record)) return undefined
    const kept: Record<string, unknown> = {}
    for (const names of batchesOf(Object.keys(record), (name) => Reflect.get(record, name))) {
      for (const name of names) {
        acceptOf(key)(undefined, name, findings)
        setField(kept, name, yield* normalize(value, Reflect.get(record, name), findings))
      }
      yield "pause"
    }
    return kept
  }

const ofArray = ({ elements, rest }: Of<"Array">): Split =>
  function*(array, findings) {
    if (!Array.isArray(array) || array.length < elements.length || elements.some(mayBeOmitted)) {
      return undefined
    }
    const kept: Array<unknown> = []
    for (const batch of batchesOf<unknown>(array)) {
      for (const element of batch) {
        const ast = elements[kept.length] ?? rest
        if (ast === undefined) return undefined
        kept.push(yield* normalize(ast, element, findings))
      }
      yield "pause"
    }
    return kept
  }

const ofCollection = (shape: Of<"Collection">): Split => {
  const { key, kind, value } = shape
  const target = value === undefined ? shape : { ...shape, validMaps: new ValidMaps(key, value) }
  const acceptKeys = normalizeCollection({ ...shape, indexes: undefined, value: undefined }, acceptOf(key))
  return function*(collection, findings) {
    if (!isOfKind(kind, collection)) return undefined
    const builder = collect(target)
    for (const batch of batchesOf(collection)) {
      const entries: Array<unknown> = []
      for (const entry of batch) {
        entries.push(value && Array.isArray(entry) ? [entry[0], yield* normalize(value, entry[1], findings)] : entry)
      }
      yield* builder.add(Array.from(Object(acceptKeys(undefined, collectAll({ kind }, entries), findings))))
      yield "pause"
    }
    const kept = yield* builder.finish()
    if (sizeOf(kept) !== sizeOf(collection)) return undefined
    DerivedCache.move(collection, Object(kept))
    return kept
  }
}
