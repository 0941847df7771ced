/** Finds the fields in which stored JSON differs from a schema. It runs only after decoding has failed. */
import * as Predicate from "effect/Predicate"
import * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"
import { isExhaustion } from "../../primitives/resourceErrors.ts"
import { mayBeOmitted, tagOf } from "../../schema/ast/schemaAst.ts"
import { UnknownField } from "../../schema/codec/parsers/strictDecoder.ts"
import { parse, type Path } from "./fieldPath.ts"

type AST = SchemaAST.AST
type Values = ReadonlyArray<unknown>
type Row = Readonly<Record<string, unknown>>

export type Mismatch =
  | { readonly _tag: "Unknown"; readonly path: Path }
  | { readonly _tag: "Renamed"; readonly path: Path; readonly to: string }
  /** `mayBeRenamed` means that an unknown field beside it has the same kind of value. */
  | { readonly _tag: "Missing"; readonly path: Path; readonly type: AST; readonly mayBeRenamed: boolean }
  /** The field has another kind of JSON value. */
  | { readonly _tag: "Retyped"; readonly path: Path; readonly type: AST; readonly stored: Values }
  /** The field's elements have another kind of JSON value. */
  | { readonly _tag: "Content"; readonly path: Path }

/** The cause of a decoding error that migration steps can fix. */
class Mismatches {
  readonly all: ReadonlyArray<Mismatch>

  constructor(all: ReadonlyArray<Mismatch>) {
    this.all = all
  }
}

/** Fields are compared down to this depth, and errors through this many causes. */
const maxDepth = 32

export const mismatchesOf = (error: unknown, depth = 0): ReadonlyArray<Mismatch> =>
  error instanceof Mismatches
    ? error.all
    : error instanceof Error && depth < maxDepth
    ? mismatchesOf(error.cause, depth + 1)
    : []

/** Extends a path by a field. A path passes through an `Option` without naming it. */
export const fieldAt = (path: Path, name: string): Path => {
  const last = path.at(-1)
  const isOption = name === "value" && last?._tag === "Variant" && last.field === "_tag" && last.value === "Some"
  return isOption ? path.slice(0, -1) : [...path, { _tag: "Field", name }]
}

export const variantAt = (path: Path, field: string, tag: unknown): Path => [
  ...path,
  { _tag: "Variant", field, value: String(tag) }
]

export const valuesAt = (path: Path): Path => [...path, { _tag: "Values" }]

/** The alternatives for the JSON of a schema. Their own parts keep their encodings. */
export const formsOf = (ast: AST, seen = new Set<AST>()): ReadonlyArray<AST> => {
  if (seen.has(ast)) return []
  seen.add(ast)
  const inner = ast.encoding?.at(-1)?.to ?? (ast._tag === "Suspend" ? ast.thunk() : undefined)
  if (inner !== undefined) return formsOf(inner, seen)
  return ast._tag === "Union" ? ast.types.flatMap((member) => formsOf(member, seen)) : [ast]
}

export const isRequired = (type: AST): boolean => !mayBeOmitted(type)

/** Whether a value is the right kind of JSON, regardless of its content. */
const hasKind = (form: AST, json: unknown): boolean => {
  switch (form._tag) {
    case "Objects":
      return Predicate.isObject(json) || form.propertySignatures.length + form.indexSignatures.length === 0
    case "Arrays":
      return Array.isArray(json)
    case "Null":
      return json === null
    case "Literal":
      // These strings are the JSON of numbers.
      return /^(NaN|-?Infinity)$/.test(`${form.literal}`) ? json === form.literal : typeof json === typeof form.literal
    case "String":
    case "Number":
    case "Boolean":
      return typeof json === form._tag.toLowerCase()
    default:
      return true
  }
}

const fits = (ast: AST, values: Values): boolean => {
  const forms = formsOf(ast)
  return values.every((json) => forms.some((form) => hasKind(form, json)))
}

const columnOf = (rows: ReadonlyArray<Row>, name: string): Values =>
  rows.filter((row) => Object.hasOwn(row, name) && row[name] !== undefined).map((row) => row[name])

function* inValues(ast: AST, values: Values, path: Path): Iterable<Mismatch> {
  if (values.length === 0 || path.length > maxDepth) return
  if (!fits(ast, values)) {
    const field = path.slice(0, path.findLastIndex(({ _tag }) => _tag === "Field") + 1)
    if (field.length > 0) yield { _tag: "Content", path: field }
    return
  }
  const forms = formsOf(ast)
  const [array, ...otherArrays] = forms.filter((form) => form._tag === "Arrays")
  if (array !== undefined && otherArrays.length === 0) yield* inArrays(array, values.filter(Array.isArray), path)
  const structs = forms.filter((form) => form._tag === "Objects")
  const rows = values.filter(Predicate.isObject)
  const tag = tagOf(structs)
  for (const [index, struct] of structs.entries()) {
    if (structs.length === 1) yield* inRows(struct, rows, path)
    else if (tag !== undefined) {
      const name = String(tag.name)
      const value = tag.tags[index]
      yield* inRows(struct, rows.filter((row) => row[name] === value), variantAt(path, name, value))
    }
  }
}

/** A pair is the entry of a map, and a path leads to its value. */
function* inArrays({ elements, rest }: SchemaAST.Arrays, arrays: ReadonlyArray<Values>, path: Path) {
  if (rest[0] !== undefined) {
    yield* inValues(
      rest[0],
      arrays.flatMap((array) => array.filter((_, at) => (elements[at] ?? rest[0]) === rest[0])),
      path
    )
  } else if (elements.length === 2 && elements[1] !== undefined) {
    yield* inValues(elements[1], arrays.map(([, value]) => value), path)
  }
}

function* inRows(struct: SchemaAST.Objects, rows: ReadonlyArray<Row>, path: Path): Iterable<Mismatch> {
  const fields = new Map(struct.propertySignatures.map(({ name, type }) => [String(name), type]))
  const [record] = struct.indexSignatures
  if (fields.size === 0) {
    if (record !== undefined) yield* inValues(record.type, rows.flatMap((row) => Object.values(row)), valuesAt(path))
    return
  }
  const stored = new Set(rows.flatMap((row) => Object.keys(row)))
  const unknown = record === undefined ? [...stored].filter((name) => !fields.has(name)) : []
  const absent = [...fields].filter(([name]) => !stored.has(name))
  const required = absent.filter(([, type]) => isRequired(type))
  const alike = absent.filter(([, type]) => unknown.some((name) => fits(type, columnOf(rows, name))))
  const targets = (required.length > 0 ? required : alike).map(([name]) => name)
  const [from, to] = unknown.length === 1 && targets.length === 1 ? [...unknown, ...targets] : []
  if (from !== undefined && to !== undefined) yield { _tag: "Renamed", path: fieldAt(path, from), to }
  for (const [name, type] of fields) {
    const source = name === to ? from ?? name : name
    const at = fieldAt(path, name)
    const values = columnOf(rows, source)
    const present = values.filter((json) => json !== null)
    const isAbsent = isRequired(type) && rows.some((row) => !Object.hasOwn(row, source))
    if (at.length < path.length) yield* inValues(type, values, at)
    else if (!fits(type, present)) yield { _tag: "Retyped", path: at, type, stored: values }
    else {
      yield* inValues(type, present, at)
      const mayBeRenamed = !stored.has(source) && unknown.some((other) => fits(type, columnOf(rows, other)))
      // The initial state supplies a top-level field.
      if ((isAbsent && path.length > 0) || !fits(type, values)) yield { _tag: "Missing", path: at, type, mayBeRenamed }
    }
  }
  // Removals come last, so that a `set` can read these fields.
  for (const name of unknown) if (name !== from) yield { _tag: "Unknown", path: fieldAt(path, name) }
}

/**
 * Returns a decoding error with the mismatches of `json` as its cause. A field whose value is undefined counts as
 * stored and valid.
 */
export const diagnosed = (error: unknown, ast: AST, json: unknown, path: Path): unknown => {
  if (!(error instanceof Error) || isExhaustion(error)) return error
  const all = [...inValues(Schema.toCodecJson(Schema.make<Schema.Codec<unknown, unknown>>(ast)).ast, [json], path)]
  if (all.length === 0) return error
  return new (error instanceof UnknownField ? UnknownField : Error)(error.message, { cause: new Mismatches(all) })
}

/** The error for an unknown field, given its printed path. */
export const unknownAt = (path: string): UnknownField =>
  new UnknownField(`unexpected key ${JSON.stringify(path)}`, {
    cause: new Mismatches([{ _tag: "Unknown", path: parse(path) }])
  })
