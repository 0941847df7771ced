/**
 * A checksum of a command's reply, at a bounded cost. It follows the reply's schema, so it ignores undeclared fields,
 * and samples whatever can grow.
 */
import * as Option from "effect/Option"
import type * as SchemaAST from "effect/SchemaAST"
import { mix, mixNumber, mixText, seed } from "../../primitives/mix.ts"
import { idOf } from "../../schema/ast/schemaAst.ts"
import { isObject, shapeOf } from "../../schema/ast/shape.ts"
import { absent, ofPrimitive } from "../../state/delta/primitiveDelta.ts"
import { delta } from "../../state/delta/stateDelta.ts"

/** The sample has this many elements of an array, and characters of a string. */
const maxElements = 4
const maxCharacters = 128

/** Nested arrays multiply the sample, so deeper values are left out. */
const maxArrayDepth = 2

/** The types of objects that have a fixed size. */
const scalarTypes = /^effect\/schema\/(?:BigDecimal|Date|DateTimeUtc|DateTimeZoned|Duration)$/

type Visit = (value: unknown, path: number) => number

export class ReplyChecksum {
  /** A checksum of the schema. Only replies of the same form can be compared. */
  form = 0
  /** Whether the latest checksum has covered the whole reply. An absent reply does not count. */
  isWhole = false
  readonly #visit: Visit

  constructor(schema: SchemaAST.AST) {
    this.#visit = this.#visitorOf(schema, 0)
  }

  of(reply: unknown): number {
    this.isWhole = reply !== undefined
    return this.#visit(reply, seed)
  }

  #visitorOf(ast: SchemaAST.AST, depth: number): Visit {
    const shape = shapeOf(ast)
    if (shape._tag === "Class") return this.#visitorOf(shape.struct, depth)
    this.form = mixText(this.form, `${ast._tag} ${idOf(ast)}`)
    if (ast._tag === "Void") return () => this.#omit()
    if (shape._tag === "Struct") return this.#ofStruct(shape.fields, depth)
    if (shape._tag === "Array" && depth < maxArrayDepth) return this.#ofArray(shape.elements, shape.rest, depth + 1)
    if (shape._tag === "Option") {
      const visit = this.#visitorOf(shape.value, depth)
      return (value, path) => Option.isOption(value) && Option.isSome(value) ? visit(value.value, path) : 0
    }
    if (shape._tag === "Union") {
      const members = shape.members.map((member) => this.#visitorOf(member, depth))
      return (value, path) => (members[shape.indexOf(value)] ?? this.#ofPrimitive)(value, path)
    }
    return scalarTypes.test(String(idOf(ast))) ? (value, path) => delta(absent, value, path) : this.#ofPrimitive
  }

  #ofStruct(signatures: ReadonlyArray<SchemaAST.PropertySignature>, depth: number): Visit {
    const fields = signatures.map(({ name, type }) => {
      this.form = mixText(this.form, String(name))
      return { name, key: mixText(0, String(name)), visit: this.#visitorOf(type, depth) }
    })
    return (value, path) => {
      if (!isObject(value)) return this.#ofPrimitive(value, path)
      let sum = 0
      for (const { key, name, visit } of fields) sum = sum + visit(Object(value)[name], mix(path, key)) | 0
      return sum
    }
  }

  #ofArray(leading: ReadonlyArray<SchemaAST.AST>, rest: SchemaAST.AST | undefined, depth: number): Visit {
    const visitors = leading.map((element) => this.#visitorOf(element, depth))
    const visitRest = rest === undefined ? this.#ofPrimitive : this.#visitorOf(rest, depth)
    const maxLength = Math.max(leading.length, maxElements)
    return (value, path) => {
      if (!Array.isArray(value)) return this.#ofPrimitive(value, path)
      if (value.length > maxLength) this.#omit()
      let sum = mixNumber(path, value.length)
      for (let index = Math.min(value.length, maxLength) - 1; index >= 0; index--) {
        sum = sum + (visitors[index] ?? visitRest)(value[index], mix(path, index)) | 0
      }
      return sum
    }
  }

  readonly #ofPrimitive: Visit = (value, path) => {
    if (isObject(value)) return this.#omit()
    if (typeof value !== "string" || value.length <= maxCharacters) return ofPrimitive(value, path)
    this.#omit()
    return mixNumber(mixText(path, value.slice(0, maxCharacters)), value.length)
  }

  #omit(): number {
    this.isWhole = false
    return 0
  }
}
