/**
 * Finds the stored values that fail a check of their schema, usually because a deploy has tightened that check. Such a
 * value is restored anyway, but a handler that passes it to a constructor throws.
 */
import { memoize } from "effect/Function"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import { tryOr } from "../../primitives/resourceErrors.ts"
import { lineOf } from "../../reporting/defects.ts"
import { canGrow, hasField, type Of, type Shape, shapeOf } from "../../schema/ast/shape.ts"
import { presentOf, presentSomeOf } from "../../schema/codec/lossless/presentValue.ts"
import * as CompiledParsers from "../../schema/codec/parsers/compiledParsers.ts"
import * as RedactedJson from "../../schema/codec/parsers/redactedJson.ts"
import type { Steps } from "../../sortedMap/bulkLoad.ts"
import { ownChecks } from "../normalize/roundTripCheck.ts"

type AST = SchemaAST.AST

/** A finding contains no `Redacted` value. */
export interface Finding {
  /** The fields that lead from the state to the collection or value. */
  readonly path: ReadonlyArray<string>
  /**
   * The number of invalid rows, and the JSON of the first one's key or array index. A collection inside a row is a part
   * of that row. Absent if the value at `path` fails a check itself.
   */
  readonly rows?: { readonly count: number; readonly key: string }
  readonly reason: string
}

const valuesPerStep = 256

/** The maximum number of characters in a key or reason. */
const maxShown = 200

/**
 * Searches a decoded state. A snapshot's decoder runs the checks of the rows, but not those of the structs and
 * collections around them. So pass `"containers"` if that decoder met no failure.
 */
export const find = (ast: AST, state: unknown, scope: Search["scope"] = "all"): Steps<ReadonlyArray<Finding>> =>
  visit(ast, state, { scope, visited: 0 })

export const describe = ({ path, reason, rows }: Finding): string => {
  const place = `\`${["state", ...path].join(".")}\``
  if (rows === undefined) return `the stored value of ${place} fails a check: ${reason}`
  return rows.count === 1
    ? `1 stored row of ${place} fails a check, at the key ${rows.key}: ${reason}`
    : `${rows.count} stored rows of ${place} fail a check, for example at the key ${rows.key}: ${reason}`
}

interface Search {
  readonly scope: "all" | "containers"
  visited: number
}

type Check = (value: unknown) => string | undefined

/** The value is encoded, because a class's guard accepts any instance. The struct lets an encoder omit the value. */
const wholeCheckOf = memoize((ast: AST): Check => {
  const struct = new SchemaAST.Objects([new SchemaAST.PropertySignature("value", ast)], [])
  const encode = CompiledParsers.encoder(Schema.make<Schema.Codec<unknown, unknown>>(struct))
  return (value) => void encode({ value })
})

/** Looks through a decoding default or an encoded `Option` that holds a collection. */
const partsOf: (ast: AST) => { readonly shape: Shape; readonly check: Check | undefined } = memoize((ast: AST) => {
  const [present, some] = canGrow(ast) ? [presentOf(ast), presentSomeOf(ast)] : []
  if (present !== undefined) return partsOf(present)
  const shape: Shape = some === undefined ? shapeOf(ast) : { _tag: "Option", value: some }
  return { shape, check: shape._tag === "Opaque" ? undefined : ownChecks(ast) }
})

const failuresOf = (ast: AST, check: Check | undefined, value: unknown): ReadonlyArray<Finding> => {
  let reason: string | undefined
  try {
    reason = check?.(value)
  } catch (error) {
    reason = lineOf(error).replace(/ at \["value"\]$|(?<= at )\["value"\]/g, "")
  }
  if (reason === undefined) return []
  // The message of a custom check may quote the value.
  const isSecret = RedactedJson.hasSecret(ast)
  return [{ path: [], reason: isSecret ? "the message may quote a Redacted value" : reason.slice(0, maxShown) }]
}

function* visit(ast: AST, value: unknown, search: Search): Steps<ReadonlyArray<Finding>> {
  if (++search.visited % valuesPerStep === 0) yield "pause"
  const { check, shape } = partsOf(ast)
  const found = yield* visitParts(shape, value, search)
  if (found === undefined) return search.scope === "all" ? failuresOf(ast, wholeCheckOf(ast), value) : []
  return found.concat(failuresOf(ast, check, value))
}

/** Returns undefined for a value without parts. */
function* visitParts(shape: Shape, value: unknown, search: Search): Steps<ReadonlyArray<Finding> | undefined> {
  if (value === undefined || value === null) return undefined
  switch (shape._tag) {
    case "Struct": {
      const found: Array<Finding> = []
      for (const { name, type } of shape.fields) {
        if (!hasField(Object(value), String(name))) continue
        const inField = yield* visit(type, Object(value)[name], search)
        for (const each of inField) found.push({ ...each, path: [String(name), ...each.path] })
      }
      return found
    }
    case "Class":
      return yield* visit(shape.struct, value, search)
    case "Option":
      return Option.isOption(value) && Option.isSome(value) ? yield* visit(shape.value, value.value, search) : []
    case "Union": {
      const member = shape.members[shape.indexOf(value)]
      return member && (yield* visit(member, value, search))
    }
    case "Opaque":
      return undefined
    default:
      return search.scope === "all" ? yield* visitRows(shape, value, search) : []
  }
}

type Rows = Of<"Record" | "Array" | "Collection">

/** The element of a set is a key without a row. */
function* rowsOf(shape: Rows, value: unknown): Generator<readonly [key: unknown, row: unknown, ast: AST | undefined]> {
  const rows = Object(value)
  if (shape._tag === "Record") {
    for (const name of Object.keys(rows)) yield [name, rows[name], shape.value]
  } else if (shape._tag === "Array") {
    for (let index = 0; index < rows.length; index++) yield [index, rows[index], shape.elements[index] ?? shape.rest]
  } else {
    for (const entry of rows) yield shape.value ? [entry[0], entry[1], shape.value] : [entry, undefined, undefined]
  }
}

function* visitRows(shape: Rows, value: unknown, search: Search): Steps<ReadonlyArray<Finding>> {
  const keyAst = shape._tag === "Array" ? Schema.Int.ast : shape.key
  let first: readonly [key: unknown, Finding] | undefined
  let count = 0
  for (const [key, row, ast] of rowsOf(shape, value)) {
    const failure = (yield* visit(keyAst, key, search))[0] ?? (ast && (yield* visit(ast, row, search))[0])
    if (failure === undefined) continue
    first ??= [key, failure]
    count++
  }
  if (first === undefined) return []
  const [key, { path, reason }] = first
  const text = tryOr(
    () => JSON.stringify(RedactedJson.encode({ ast: keyAst }, key)).slice(0, maxShown),
    "(unprintable)"
  )
  return [{ path: [], rows: { count, key: text }, reason: path.length === 0 ? reason : `${path.join(".")}: ${reason}` }]
}
