/** Writes parts of a state as JSON, in fragments, so that the reader can pause or stop inside a large value. */
import { memoize } from "effect/Function"
import * as SchemaAST from "effect/SchemaAST"
import * as StrictJson from "../schema/values/strictJson.ts"
import * as ChunkPlan from "../state/snapshot/chunkPlan.ts"
import * as PartCodec from "../state/snapshot/partCodec.ts"
import { lengthOf, write } from "../state/snapshot/streamingEncoder.ts"
import { type Collection, fieldOf, open, type Struct, type Typed } from "./stateTree.ts"

export type Fragments = Generator<string, void>

/** About this many characters are encoded in one step; see `streamingEncoder.ts`. */
export const stepLength = 8 * 1024

export const codecOf = memoize((ast: SchemaAST.AST) => PartCodec.make(ast, "tolerant"))

const planOf = memoize((ast: SchemaAST.AST) => ChunkPlan.make(ast, "tolerant"))

/** A transformation may omit the key of a field, so a field is encoded in a struct of its own. */
const structWith = memoize((field: SchemaAST.PropertySignature) => new SchemaAST.Objects([field], []))

export const textOf = (ast: SchemaAST.AST, value: unknown): string => StrictJson.write(codecOf(ast).encode(value))

/** The name and the value of a field, or "" if the JSON of its struct omits the field. */
export const fieldTextOf = (field: SchemaAST.PropertySignature, value: unknown): string =>
  textOf(structWith(field), { [field.name]: value }).slice(1, -1)

/** The JSON that a snapshot would have for a value. */
export const complete = (ast: SchemaAST.AST, value: unknown): Iterable<string> =>
  lengthOf(value, stepLength) < stepLength ? [textOf(ast, value)] : write(planOf(ast), value)

export interface Abridgement {
  /** The JSON that replaces a collection, or undefined to write its rows. */
  readonly replace: (collection: Collection) => string | undefined
  /** The same for a value that would be encoded in one step. */
  readonly replaceLeaf?: (value: unknown) => string | undefined
}

/** The JSON of a value, with some of its collections replaced. */
export function* abridged(typed: Typed, abridgement: Abridgement): Fragments {
  const opened = open(typed)
  switch (opened._tag) {
    case "Leaf":
      return yield abridgement.replaceLeaf?.(typed.value) ?? textOf(typed.ast, typed.value)
    case "Some":
      yield `{"_tag":"Some","value":`
      yield* abridged(opened.content, abridgement)
      return yield "}"
    case "Struct":
      return yield* writeFields(opened, abridgement)
    case "Collection": {
      const replacement = abridgement.replace(opened)
      return replacement === undefined ? yield* writeRows(opened, abridgement) : yield replacement
    }
  }
}

function* writeFields(struct: Struct, abridgement: Abridgement): Fragments {
  let separator = ""
  yield "{"
  for (const field of struct.fields) {
    const content = fieldOf(struct, field)
    if (content === undefined) continue
    if (open(content)._tag === "Leaf" && abridgement.replaceLeaf?.(content.value) === undefined) {
      const text = fieldTextOf(field, content.value)
      if (text === "") continue
      yield separator + text
    } else {
      yield `${separator}${JSON.stringify(String(field.name))}:`
      yield* abridged(content, abridgement)
    }
    separator = ","
  }
  yield "}"
}

function* writeRows({ keyAst, layout, rowAst, rows }: Collection, abridgement: Abridgement): Fragments {
  let separator = ""
  yield layout === "object" ? "{" : "["
  for (const [key, value] of rows()) {
    yield separator
    if (layout === "object") yield `${textOf(keyAst, key)}:`
    if (layout === "pairs") yield `[${textOf(keyAst, key)},`
    yield* abridged({ ast: rowAst, value }, abridgement)
    if (layout === "pairs") yield "]"
    separator = ","
  }
  yield layout === "object" ? "}" : "]"
}
