/**
 * Rejects an instance whose constructor changes a declared field. Every restore runs the constructor, and could change
 * the field again.
 */
import * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"
import { tryOr } from "../../primitives/resourceErrors.ts"
import { isObject } from "../../schema/ast/shape.ts"
import { isGenerated, isPlainValue } from "../../schema/values/plainData.ts"
import * as FixedPoint from "./fixedPoint.ts"
import { findDataChange } from "./roundTripCheck.ts"
import { type Findings, rejectLoss } from "./stateRule.ts"
import * as WholeCopies from "./wholeCopies.ts"

/** Adds the check to the decoder of a class. `previous` is the instance that the new instance replaces, if any. */
export const make = (ast: SchemaAST.AST, struct: SchemaAST.Objects, construct: (fields: object) => unknown) => {
  const track = tracker(ast, struct)
  const notes = struct.propertySignatures.map(({ name, type }) =>
    [name, WholeCopies.ofEncoded(type, [String(name)])] as const
  )
  // Tracking encodes every field, so it stops once an instance shows that the class runs no code of its own.
  let hasCustomConstructor = true
  return (fields: object, previous: unknown, findings: Findings): object => {
    hasCustomConstructor &&= !isObject(previous) || runsCode(previous, struct)
    const findChange = hasCustomConstructor ? track(fields) : undefined
    // Pass a copy, because a constructor may assign to its argument.
    const instance: object = Object(construct({ ...fields }))
    hasCustomConstructor &&= runsCode(instance, struct)
    if (hasCustomConstructor) {
      for (const [name, note] of notes) {
        note?.(Object(previous)[name], Reflect.get(fields, name), findings, "constructor")
      }
    }
    const change = findReplaced(struct, fields, instance) ?? (hasCustomConstructor ? findChange?.(instance) : undefined)
    rejectLoss(findings, "data", change && `${change}, because the class's constructor changes it`)
    return instance
  }
}

/** Whether the class of an instance may run code of its own during construction. */
export const runsCode = (instance: object, struct: SchemaAST.Objects): boolean =>
  !isPlainValue(instance) || hasInitializer(instance.constructor, struct)

/** Matches `name =` at the start of a class member or statement. */
const assignment = /(?:[{};\n]|\*\/)[ \t]*\[?["']?(#?[\p{ID_Continue}$-]+)["']?\]?\s*=(?![=>])/gu

const sourceOf = (code: unknown): string => typeof code === "function" ? Function.prototype.toString.call(code) : ""

/** Returns the source of a class without its methods and getters, whose local variables may be named like fields. */
const withoutMethods = (type: object): string =>
  Object.values(Object.getOwnPropertyDescriptors(Reflect.get(type, "prototype") ?? {}))
    .map((member): unknown => member.value ?? Reflect.get(member, "get"))
    .reduce<string>(
      (source, method) => method === type ? source : source.replace(sourceOf(method), ";"),
      sourceOf(type)
    )

/** Whether a class may initialize a declared or private field. Neither adds a property that `isPlainValue` can see. */
const hasInitializer = (type: unknown, struct: SchemaAST.Objects): boolean => {
  if (typeof type !== "function" || !Schema.isSchema(type)) return false
  const source = isGenerated(type) ? "" : withoutMethods(type)
  return [...source.matchAll(assignment)].some(([, name = ""]) =>
    name.startsWith("#") || struct.propertySignatures.some((field) => field.name === name)
  ) || hasInitializer(Object.getPrototypeOf(type), struct)
}

const findReplaced = (struct: SchemaAST.Objects, fields: object, instance: object): string | undefined => {
  for (const { name, type } of struct.propertySignatures) {
    // `Reflect.get` is slower.
    const passed: unknown = Object(fields)[name]
    const stored: unknown = Object(instance)[name]
    if (Object.is(passed, stored) || !(Object.hasOwn(fields, name) || Object.hasOwn(instance, name))) continue
    const change = findDataChange(type, passed, stored, String(name))
    if (change !== undefined) return change
  }
  return undefined
}

/**
 * Creates a function that records the fields' snapshot text before construction. That function returns a check, which
 * compares the new instance with the recorded text.
 */
const tracker = (ast: SchemaAST.AST, struct: SchemaAST.Objects) => {
  const { read, write } = FixedPoint.textCodec(struct)
  const findUnstable = FixedPoint.make(ast)
  const findChange = (before: string, fields: object, instance: object) => {
    const after = write(Object.fromEntries(Reflect.ownKeys(fields).map((name) => [name, Reflect.get(instance, name)])))
    return before === after ? undefined : findDataChange(struct, read(before), read(after)) ?? findUnstable(instance)
  }
  return (fields: object): ((instance: object) => string | undefined) | undefined => {
    const before = tryOr(() => write(fields), undefined)
    if (before === undefined) return undefined
    return (instance) => tryOr(() => findChange(before, fields, instance), "a field does not match its schema")
  }
}
