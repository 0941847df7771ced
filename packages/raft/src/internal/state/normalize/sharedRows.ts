/**
 * Decides when a new state shares the unchanged rows of its maps with the previous state.
 *
 * Up to 0.8.0, a constructor, `make`, a decoding default and a change of union member copied every row. That hid the
 * mistake of a handler that mutates a row, because the copy had new indexes. A replay must reach the same state, so the
 * copies remain until the log enables `sharedRowsCapability`.
 */
import type * as SchemaAST from "effect/SchemaAST"
import { sharedRowsCapability } from "../../capabilities/serviceCapabilities.ts"
import { isChecked } from "../../machine/replayTrace.ts"
import { withoutDefault, withoutOptionalKey } from "../../schema/ast/decodingDefault.ts"
import { isEncodedOption } from "../../schema/ast/encodedOption.ts"
import { some, structOf } from "../../schema/ast/schemaAst.ts"
import { kindOf } from "../../schema/ast/shape.ts"
import { setField } from "../../schema/values/strictJson.ts"

type AST = SchemaAST.AST

const hasMap = (ast: AST): boolean => some(ast, (each) => kindOf(each) === "SortedMap" || kindOf(each) === "HashMap")

/** Whether a schema's encoding only decides what stands for an absent value. */
export const encodesAbsence = (ast: AST): boolean =>
  isEncodedOption(ast) || (withoutDefault(ast) ?? withoutOptionalKey(ast)) !== undefined

const mayBeCopied = (ast: AST): boolean =>
  kindOf(ast) === "SortedMap" || (hasMap(ast) && (ast._tag === "Union" || encodesAbsence(ast)))

/** Only a node that gains from the capability requests it, because room in the handshake is limited. */
export const requestedBy = (
  services: ReadonlyArray<{ readonly id: string; readonly state: { readonly ast: AST } }>
): ReadonlyArray<string> =>
  services.some(({ id, state }) => isChecked(id) && some(state.ast, mayBeCopied)) ? [sharedRowsCapability] : []

/** The stored fields that a value takes along when it becomes another member of its union. */
export class CarriedFields {
  [name: string]: unknown
}

/** Creates a function that picks the fields with maps which two members of a union declare alike. */
export const carrier = (members: ReadonlyArray<AST>) => {
  const fields = members.map((member) =>
    (member._tag === "Objects" ? member : structOf(member))?.propertySignatures.filter(({ type }) => hasMap(type))
  )
  return (before: unknown, from: number, to: number): CarriedFields | undefined => {
    let carried: CarriedFields | undefined
    for (const { name, type } of fields[to] ?? []) {
      const isAlike = fields[from]?.some((old) => old.name === name && old.type === type) === true
      if (isAlike && Object.hasOwn(Object(before), name)) {
        setField(carried ??= new CarriedFields(), String(name), Object(before)[name])
      }
    }
    return carried
  }
}
