/** Normalizes a field that has a transformation, such as a decoding default. */
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import { partsOf, some } from "../../schema/ast/schemaAst.ts"
import { isObject, kindOf } from "../../schema/ast/shape.ts"
import { mayDropParts } from "../../schema/codec/lossless/validMaps.ts"
import * as CompiledParsers from "../../schema/codec/parsers/compiledParsers.ts"
import * as ChangedRows from "./changedRows.ts"
import * as OrdinaryCopy from "./ordinaryCopy.ts"
import { encodesAbsence } from "./sharedRows.ts"
import type { Findings } from "./stateRule.ts"
import * as WholeCopies from "./wholeCopies.ts"

type Fields = Record<string, unknown>

/** `before` is the field's stored value. A transformation may add or remove the key, so the others are structs. */
type AcceptField = (before: unknown, after: Fields, findings: Findings) => Fields

/** A change of this many rows is large by itself, so its size shows no hidden cost. */
const bulkRows = 8

const isCollectionOfTables = (ast: SchemaAST.AST): boolean =>
  (ast._tag === "Objects" ? ast.indexSignatures.length > 0 : kindOf(ast) !== undefined) &&
  partsOf(ast).some((part) => some(part, (each) => kindOf(each) === "SortedMap"))

export const make = (signature: SchemaAST.PropertySignature): AcceptField => {
  const name = String(signature.name)
  const { type } = signature
  const roundTrip = OrdinaryCopy.make(new SchemaAST.Objects([signature], []))
  const reducible = ChangedRows.make(type)
  const reduce = reducible && !mayDropParts(type) ? reducible : undefined
  const noteEncoded = WholeCopies.ofEncoded(type, [name])
  const cause = some(type, isCollectionOfTables) && encodesAbsence(type) ? "nested" : "encoded"
  const acceptWhole: AcceptField = (before, after, findings) => {
    const restored: Fields = Object(roundTrip(undefined, after, findings))
    noteEncoded?.(before, restored[name], findings, reduce && findings.sharesRows !== true ? "unfinalized" : cause)
    return restored
  }
  if (reduce === undefined) return acceptWhole
  const passesChecks = CompiledParsers.guard(Schema.make(type))
  const valid = new WeakSet<object>()
  /** Under `RejectInvalidStates`, an invalid stored row fails each command that changes the field and keeps the row. */
  const canSkip = (stored: unknown, { checksStoredRows }: Findings): boolean =>
    checksStoredRows !== true || (isObject(stored) && valid.has(stored)) || passesChecks(stored)
  return (before, after, findings) => {
    if (findings.sharesRows !== true) return acceptWhole(before, after, findings)
    const reduced = reduce(canSkip(before, findings) ? before : undefined, after[name])
    if (reduced === undefined) return acceptWhole(before, after, findings)
    const restored: Fields = Object(roundTrip(undefined, { [name]: reduced.value }, findings))
    if (reduced.rows < bulkRows) noteEncoded?.(before, restored[name], findings, cause)
    const isValid = findings.invalid === undefined
    const kept = reduced.complete(restored[name], isValid)
    if (isValid && findings.checksStoredRows === true && isObject(kept)) valid.add(kept)
    return { [name]: kept }
  }
}
