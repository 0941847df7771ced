/** Follows an operator's path of field names and keys into a state. */
import * as Option from "effect/Option"
import type * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import * as DateText from "../../shared/DateText.ts"
import { tryOr } from "../primitives/resourceErrors.ts"
import { unknownName } from "../reporting/nearestName.ts"
import { isNone } from "../schema/ast/encodedOption.ts"
import { isEncodedLiteral } from "../schema/ast/schemaAst.ts"
import { reject } from "./contract.ts"
import { shapeOf } from "./jsonShape.ts"
import { codecOf, fieldTextOf } from "./stateJson.ts"
import { type Collection, fieldOf, openContent, type Struct, type Typed } from "./stateTree.ts"
import { hasDate, strictDates } from "./strictDates.ts"

/** Quotes the start of an operator's input in a message. */
export const quote = (given: Schema.Json): string => JSON.stringify(given).slice(0, 100)

const findField = (struct: Struct, given: Schema.Json): Typed => {
  const name = typeof given === "string" ? given : JSON.stringify(given)
  const names = struct.fields.map((field) => String(field.name))
  const field = struct.fields[names.indexOf(name)] ?? reject("NotFound", unknownName("field", name, names))
  const content = fieldOf(struct, field)
  if (content === undefined || (isNone(content.value) && fieldTextOf(field, content.value) === "")) {
    return reject("NotFound", `the optional field ${name} is absent`)
  }
  const isOmittedTag = isEncodedLiteral(content.ast) && fieldTextOf(field, content.value) === ""
  return isOmittedTag ? { ...content, ast: SchemaAST.toType(content.ast) } : content
}

/** The keys that a word may mean. On a command line, 7 may be a string, a number or a bigint, so the schema decides. */
export const keysFor = (keyAst: SchemaAST.AST, given: Schema.Json): ReadonlyArray<unknown> => {
  const readings = [() => given, (): unknown => typeof given === "string" ? JSON.parse(given) : JSON.stringify(given)]
  return readings.flatMap((read) => tryOr(() => [codecOf(strictDates(keyAst)).decode(read())], []))
}

const findRow = ({ find, keyAst, kind, rowAst }: Collection, given: Schema.Json): Typed => {
  if (find === undefined) return reject("Invalid", `a ${kind} has no keys. List its rows instead`)
  const keys = keysFor(keyAst, given)
  if (keys.length === 0) {
    const advice = hasDate(keyAst) ? `. Write ${DateText.expected}` : ""
    return reject("Invalid", `the keys of this ${kind} are ${shapeOf(keyAst)}, unlike ${quote(given)}${advice}`)
  }
  return Option.match(Option.firstSomeOf(keys.map(find)), {
    onNone: () => reject("NotFound", `there is no row with the key ${quote(given)}`),
    onSome: (value) => ({ ast: rowAst, value })
  })
}

export const follow = (state: Typed, path: ReadonlyArray<Schema.Json>): Typed =>
  path.reduce<Typed>((typed, given) => {
    const opened = openContent(typed)
    if (opened._tag === "Leaf") {
      return reject("NotFound", `the value before ${quote(given)} has no fields or rows to select. Shorten the path`)
    }
    return opened._tag === "Struct" ? findField(opened, given) : findRow(opened, given)
  }, state)
