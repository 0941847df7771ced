/**
 * Tests that nothing can change what a pure schema (`pureSchemas.ts`) reads in a value. `Object.isFrozen` does not show
 * that: a frozen object may have a getter, inherit a field, or hold a mutable one.
 */
import * as BigDecimal from "effect/BigDecimal"
import * as DateTime from "effect/DateTime"
import * as Duration from "effect/Duration"
import * as Option from "effect/Option"
import type * as SchemaAST from "effect/SchemaAST"
import { classFieldsOf } from "../../ast/schemaAst.ts"
import { isObject } from "../../ast/shape.ts"
import { isProtected } from "../../values/readOnly.ts"
import { selectorOf } from "./schemaParts.ts"

type AST = SchemaAST.AST

/** `depth` is the number of recursions that the value may still take. */
type Test = (value: object, depth: number) => boolean

/** A value that takes more recursions counts as mutable, so that a cycle ends. */
const maxDepth = 32

const never: Test = () => false

/** Whether a property is absent, or is a constant with an immutable value. */
const isConstant = (owner: object, name: PropertyKey, test: Test, depth: number): boolean => {
  const property = Object.getOwnPropertyDescriptor(owner, name)
  if (property === undefined) return !(name in owner)
  const value: unknown = property.value
  return property.writable === false && !property.configurable && (!isObject(value) || test(value, depth))
}

const ofObjects = ({ indexSignatures, propertySignatures }: SchemaAST.Objects): Test => {
  const fields = propertySignatures.map(({ name, type }) => ({ name, test: testOf(type) }))
  const others = indexSignatures.map(({ type }) => testOf(type))
  return (value, depth) => {
    if (Object.isExtensible(value)) return false
    for (const { name, test } of fields) if (!isConstant(value, name, test, depth)) return false
    return others.every((test) => Reflect.ownKeys(value).every((name) => isConstant(value, name, test, depth)))
  }
}

const ofArrays = ({ elements, rest }: SchemaAST.Arrays): Test => {
  const tests = [...elements, ...rest].map(testOf)
  if (rest.length > 1) return never
  return (value, depth) => {
    if (!Array.isArray(value) || !Object.isFrozen(value)) return false
    for (let at = 0; at < value.length; at++) {
      if (!isConstant(value, at, tests[Math.min(at, elements.length)] ?? never, depth)) return false
    }
    return true
  }
}

/** Effect's scalars have no mutators, and a sealed state makes its dates read-only. */
const isTimeOrDecimal: Test = (value) =>
  DateTime.isDateTime(value) || Duration.isDuration(value) || BigDecimal.isBigDecimal(value) ||
  (value instanceof Date && isProtected(value))

const ofDeclaration = ({ typeParameters: [content] }: SchemaAST.Declaration): Test => {
  if (content === undefined) return isTimeOrDecimal
  const test = testOf(content)
  return (value, depth) => Option.isOption(value) && (Option.isNone(value) || isConstant(value, "value", test, depth))
}

const testOf = (type: AST): Test => {
  const ast = classFieldsOf(type) ?? type
  switch (ast._tag) {
    case "Objects":
      return ofObjects(ast)
    case "Arrays":
      return ofArrays(ast)
    case "Declaration":
      return ofDeclaration(ast)
    case "Union": {
      const select = selectorOf(ast, testOf)
      return (value, depth) => select?.(value)?.(value, depth) === true
    }
    case "Suspend": {
      let test: Test | undefined
      return (value, depth) => depth > 0 && (test ??= testOf(ast.thunk()))(value, depth - 1)
    }
    default:
      return never
  }
}

export const guardOf = (ast: AST): (value: object) => boolean => {
  const test = testOf(ast)
  return (value) => test(value, maxDepth)
}
