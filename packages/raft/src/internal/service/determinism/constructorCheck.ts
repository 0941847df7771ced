/**
 * Rejects an instance whose constructor changes a declared field. Every restore runs the constructor, and could change
 * the field again.
 */
import * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"
import * as Json from "../../../shared/Json.ts"
import { withoutUndeclared } from "../codec/ambiguousUnions.ts"
import { isPlainValue } from "../codec/plainData.ts"
import { hasOverlap } from "../codec/schema/schemaAst.ts"
import { isObject } from "../codec/schema/shape.ts"
import * as StrictJson from "../codec/strictJson.ts"
import { lossless } from "../codec/uncheckedCodec.ts"
import { isExhaustion } from "../resourceErrors.ts"
import { findDataChange } from "./roundTripCheck.ts"
import { Rejection } from "./stateRule.ts"

/** Adds the check to the decoder of a class. `previous` is the instance that the new instance replaces, if any. */
export const make = (struct: SchemaAST.Objects, construct: (fields: object) => unknown) => {
  const track = tracker(struct)
  // Tracking encodes every field, so it stops once an instance shows that the class runs no code of its own.
  let hasCustomConstructor = true
  return (fields: object, previous: unknown): object => {
    hasCustomConstructor &&= !(isObject(previous) && isPlainValue(previous))
    const findMutation = hasCustomConstructor ? track(fields) : undefined
    // A constructor may assign to its argument.
    const instance: object = Object(construct({ ...fields }))
    hasCustomConstructor &&= !isPlainValue(instance)
    const change = findReplaced(struct, fields, instance) ?? (hasCustomConstructor ? findMutation?.() : undefined)
    if (change !== undefined) throw new Rejection(`${change}, because the class's constructor changes it`)
    return instance
  }
}

const findReplaced = (struct: SchemaAST.Objects, fields: object, instance: object): string | undefined => {
  for (const { name, type } of struct.propertySignatures) {
    const [passed, stored]: ReadonlyArray<unknown> = [Reflect.get(fields, name), Reflect.get(instance, name)]
    if (Object.is(passed, stored) || !(Object.hasOwn(fields, name) || Object.hasOwn(instance, name))) continue
    const change = findDataChange(type, passed, stored, String(name))
    if (change !== undefined) return change
  }
  return undefined
}

/** Creates a function that records the JSON of the fields. Its result describes any later in-place change. */
const tracker = (struct: SchemaAST.Objects) => {
  const schema = Schema.make<Schema.Codec<unknown, unknown>>(struct)
  const [{ decode, encode }, overlaps] = [lossless(schema), hasOverlap(schema)]
  // A cache is an undeclared field, which changes the member that an untagged union selects.
  const write = (fields: object) => StrictJson.write(encode(overlaps ? withoutUndeclared(struct, fields) : fields))
  const findChange = (before: string, after: string) =>
    // Equal data may differ in its JSON, for example in the order of a `HashSet`.
    before === after ? undefined : findDataChange(struct, decode(Json.parse(before)), decode(Json.parse(after)))
  return (fields: object): (() => string | undefined) | undefined => {
    const before = orElse(() => write(fields), undefined)
    if (before === undefined) return undefined
    return () => orElse(() => findChange(before, write(fields)), "a field does not match its schema")
  }
}

const orElse = <A>(run: () => A, fallback: A): A => {
  try {
    return run()
  } catch (error) {
    if (isExhaustion(error)) throw error
    return fallback
  }
}
