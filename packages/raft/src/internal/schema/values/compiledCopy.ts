/**
 * Generates a faster `copyOf` for the results of one schema.
 *
 * `copyOf` asks each field whether it is an object, and so waits for memory once for every string and date of a row.
 * The generated code passes on a field whose declared type is immutable, without looking at it. It knows arrays,
 * structs, plain classes and options, and leaves every other value to `copyOf`.
 */
import { memoize } from "effect/Function"
import * as Option from "effect/Option"
import * as SchemaAST from "effect/SchemaAST"
import { generate } from "../../primitives/generate.ts"
import { classFieldsOf, hasOpenType, idOf } from "../ast/schemaAst.ts"
import { isObject } from "../ast/shape.ts"
import { assignableFieldsOf, copyOf, nonePrototype, somePrototype } from "./resultCopy.ts"

type AST = SchemaAST.AST
type Copy = (value: unknown) => unknown

/**
 * Returns a function that copies like `copyOf`. It compiles the schema when it first gets an object.
 *
 * If that fails, or the generated code declines a result, `copyOf` copies this result and all later ones. That happens
 * where code generation is forbidden, and for a handler that returns structs with undeclared fields.
 */
export const copierOf: (ast: AST) => Copy = memoize((ast: AST) => {
  let copy: Copy | undefined
  return (result: unknown) => {
    if (!isObject(result)) return result
    try {
      // A value of an open type may refer back to the result. Only `copyOf` of the whole result keeps that cycle.
      copy ??= hasOpenType(ast) ? copyOf : make(SchemaAST.toType(ast))
      return copy(result)
    } catch {
      copy = copyOf
      return copyOf(result)
    }
  }
})

const make = (ast: AST): Copy => {
  if (ast._tag === "Arrays") return ofArray(ast)
  if (ast._tag === "Objects") return hasOnlyNamedFields(ast) ? ofStruct(ast) : copyOf
  if (ast._tag === "Union") return ofUnion(ast)
  const fields = classFieldsOf(ast)
  if (fields !== undefined) return hasOnlyNamedFields(fields) ? ofClass(fields) : copyOf
  const [some] = ast._tag === "Declaration" && idOf(ast) === "effect/schema/Option" ? ast.typeParameters : []
  return some === undefined ? copyOf : ofOption(make(some))
}

const primitives: ReadonlyArray<AST["_tag"]> = [
  "BigInt",
  "Boolean",
  "Enum",
  "Literal",
  "Null",
  "Number",
  "String",
  "TemplateLiteral",
  "Undefined"
]

const isImmutable = (ast: AST): boolean =>
  ast._tag === "Union"
    ? ast.types.every(isImmutable)
    : primitives.includes(ast._tag) || idOf(ast) === "effect/schema/DateTimeUtc"

/** An assignment to a name such as `__proto__` would not create a field. */
const hasOnlyNamedFields = ({ indexSignatures, propertySignatures }: SchemaAST.Objects): boolean =>
  indexSignatures.length === 0 &&
  propertySignatures.every(({ name }) => typeof name === "string" && !(name in Object.prototype))

/**
 * Generates a function of `value`, so that V8 sees only one kind of object in it. In its `body`, `copy0` copies the
 * first of `parts`, and `new Row()` creates an object with `prototype`.
 */
const compile = (parts: ReadonlyArray<AST>, body: string, prototype: object | null = null): Copy =>
  generate<(copies: ReadonlyArray<Copy>, other: Copy, prototype: object | null) => Copy>(
    ["copies", "copyOf", "prototype"],
    `"use strict"
    const [${parts.map((_, at) => `copy${at}`).join()}] = copies
    function Row() {}
    Row.prototype = prototype
    return (value) => {
      if (typeof value !== "object" || value === null) return value
      ${body}
    }`
  )(parts.map(make), copyOf, prototype)

const copied = (part: AST, at: number, source: string): string => isImmutable(part) ? source : `copy${at}(${source})`

const ofArray = ({ elements, rest }: SchemaAST.Arrays): Copy => {
  const guard = "if (!Array.isArray(value) || value.constructor !== Array) return copyOf(value)"
  const [element] = rest
  if (element === undefined) {
    return compile(
      elements,
      `${guard}
      if (value.length !== ${elements.length}) return copyOf(value)
      return [${elements.map((part, at) => copied(part, at, `value[${at}]`)).join()}]`
    )
  }
  if ([...elements, ...rest].some((part) => part !== element)) return copyOf
  return compile(
    [element],
    `${guard}
    const copy = value.slice()
    ${isImmutable(element) ? "" : "for (let at = 0; at < copy.length; at++) copy[at] = copy0(copy[at])"}
    return copy`
  )
}

const typesOf = ({ propertySignatures }: SchemaAST.Objects) => propertySignatures.map(({ type }) => type)

const ofStruct = (struct: SchemaAST.Objects): Copy => {
  const cases = struct.propertySignatures.map(({ name, type }, at) => {
    const key = JSON.stringify(name)
    return `case ${key}: ${isImmutable(type) ? "" : `copy[${key}] = copy${at}(copy[${key}]);`} break`
  })
  return compile(
    typesOf(struct),
    `if (Object.getPrototypeOf(value) !== Object.prototype) return copyOf(value)
    const copy = { ...value }
    for (const name in copy) {
      switch (name) {
        ${cases.join("\n")}
        default: throw new Error("an undeclared field")
      }
    }
    return copy`
  )
}

/** `copyOf` shares an instance that has any property besides its declared fields. */
const ofInstances = (fields: SchemaAST.Objects, prototype: object): Copy => {
  const cases = fields.propertySignatures.map(({ name, type }, at) => {
    const key = JSON.stringify(name)
    return `case ${key}: copy[${key}] = ${copied(type, at, `value[${key}]`)}; break`
  })
  return compile(
    typesOf(fields),
    `if (Object.getPrototypeOf(value) !== prototype) return copyOf(value)
    const names = Object.keys(value)
    const count = Object.getOwnPropertyNames(value).length + Object.getOwnPropertySymbols(value).length
    if (count !== names.length) return copyOf(value)
    const copy = new Row()
    for (const name of names) {
      switch (name) {
        ${cases.join("\n")}
        default: return copyOf(value)
      }
    }
    return copy`,
    prototype
  )
}

/** A schema does not reveal its class, so the first instance of a plain class supplies the prototype. */
const ofClass = (fields: SchemaAST.Objects): Copy => {
  let copy: Copy | undefined
  return (value) => {
    if (copy !== undefined) return copy(value)
    const prototype = isObject(value) ? Reflect.getPrototypeOf(value) : null
    if (isObject(value) && prototype !== null) {
      const assignable: ReadonlyArray<PropertyKey> = assignableFieldsOf(value, prototype)
      const isPlain = assignable.length > 0 && fields.propertySignatures.every(({ name }) => assignable.includes(name))
      if (isPlain) copy = ofInstances(fields, prototype)
    }
    return copyOf(value)
  }
}

/** Compiles a union with one mutable member, such as `NullOr(Struct(…))`. */
const ofUnion = ({ types }: SchemaAST.Union): Copy => {
  const [mutable, ...others] = types.filter((type) => !isImmutable(type))
  return mutable === undefined || others.length > 0 ? copyOf : make(mutable)
}

const ofOption = (copy: Copy): Copy => (value) => {
  const prototype = isObject(value) ? Reflect.getPrototypeOf(value) : undefined
  if (prototype === nonePrototype) return value
  return prototype === somePrototype ? Option.some(copy(Object(value).value)) : copyOf(value)
}
