/**
 * Decodes what a step declares that it reads, and accepts values that fail a check. Undeclared fields are ignored,
 * except inside the value that the step replaces, where they would be lost. So would map entries whose keys merge.
 */
import * as Predicate from "effect/Predicate"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import { lineOf } from "../../reporting/defects.ts"
import * as CompiledParsers from "../../schema/codec/parsers/compiledParsers.ts"
import * as StrictDecoder from "../../schema/codec/parsers/strictDecoder.ts"
import { closestIn, retryUnchecked } from "../../schema/codec/parsers/uncheckedCodec.ts"
import { setField } from "../../schema/values/strictJson.ts"
import * as ChunkPlan from "../snapshot/chunkPlan.ts"
import * as Path from "../snapshot/fieldPath.ts"
import type { Reading } from "../snapshot/jsonScanner.ts"
import * as MergedKeys from "../snapshot/mergedKeys.ts"
import * as PartCodec from "../snapshot/partCodec.ts"
import * as StreamingDecoder from "../snapshot/streamingDecoder.ts"
import type { Codec, Fields } from "./step.ts"
import * as StoredJson from "./storedJson.ts"
import type { Row } from "./storedRows.ts"

const undeclared = (replaced: string, detail: string): Error =>
  new Error(`the step must declare every stored field of ${replaced}, because it replaces that value (${detail})`)

const merged = (replaced: string): Error =>
  new Error(
    `${MergedKeys.describe([Path.field(replaced)])}. Read them with their former schema, and merge their entries`
  )

/** `replaced` names the step's field, if the value is part of it. */
const decoderOf = (ast: SchemaAST.AST, replaced?: string): (json: unknown) => unknown => {
  const schema = Schema.make<Codec>(ast)
  const parse = closestIn(schema, CompiledParsers.decoder(Schema.toCodecJson(schema)))
  if (replaced === undefined) return retryUnchecked(parse)
  const decode = retryUnchecked(StrictDecoder.decoder(schema, parse))
  const codec = PartCodec.make(ast, "unchecked")
  return (json) => {
    try {
      const value = decode(json)
      if (MergedKeys.find(codec, json, value, []) !== undefined) throw merged(replaced)
      return value
    } catch (error) {
      throw error instanceof StrictDecoder.UnknownField ? undeclared(replaced, lineOf(error)) : error
    }
  }
}

/** Separates the replaced field from the others. */
const split = (fields: Fields, replaced: string): readonly [own: SchemaAST.Objects, others: SchemaAST.Objects] => {
  const { propertySignatures } = Schema.Struct(fields).ast
  const select = (isOwn: boolean) =>
    new SchemaAST.Objects(propertySignatures.filter(({ name }) => (name === replaced) === isOwn), [])
  return [select(true), select(false)]
}

const readerOf = (struct: SchemaAST.Objects, replaced?: string): (row: Row) => unknown => {
  const decode = decoderOf(struct, replaced)
  const names = struct.propertySignatures.map(({ name }) => String(name))
  return (row) => {
    const picked = {}
    for (const name of names) if (Object.hasOwn(row, name)) setField(picked, name, StoredJson.toPlain(row[name]))
    return decode(picked)
  }
}

/** Returns a function that decodes the fields of one row in one step. */
export const rowReader = (fields: Fields, replaced: string): (row: Row) => unknown => {
  const [own, others] = split(fields, replaced)
  const readOwn = readerOf(own, replaced)
  const readOthers = readerOf(others)
  return Object.hasOwn(fields, replaced) ? (row) => Object.assign({}, readOthers(row), readOwn(row)) : readOthers
}

/** Undefined unless the value can be decoded in small steps. */
const readLarge = (ast: SchemaAST.AST, json: unknown, replaced?: string): Reading<unknown> | undefined => {
  const plan = ChunkPlan.make(ast)
  if (!(json instanceof StoredJson.Collection)) {
    if (plan._tag !== "Fields" || ast._tag !== "Objects" || !Predicate.isObject(json)) return undefined
    const unknown = Object.keys(json).find((key) => !ast.propertySignatures.some(({ name }) => name === key))
    if (replaced !== undefined && unknown !== undefined) throw undeclared(replaced, `it omits ${unknown}`)
    return readStruct(ast, json, replaced)
  }
  if (plan._tag !== "Elements" && plan._tag !== "Entries") return undefined
  const codec = { ...plan.codec, decode: decoderOf(plan.codec.ast, replaced) }
  const whole: ChunkPlan.Plan = { _tag: "Whole", codec }
  const partial: ChunkPlan.Plan = plan._tag === "Entries"
    ? { ...plan, codec, value: whole }
    : { _tag: "Elements", kind: plan.kind, indexes: plan.indexes, codec, element: whole }
  return StoredJson.scan(StoredJson.textOf(json), function*(source) {
    const value = yield* StreamingDecoder.read(partial, source)
    if (replaced !== undefined && source.mergedKeys !== undefined) throw merged(replaced)
    return value
  })
}

function* readStruct({ propertySignatures }: SchemaAST.Objects, json: Row, replaced?: string): Reading<unknown> {
  const large = {}
  const small = new Array<SchemaAST.PropertySignature>()
  for (const field of propertySignatures) {
    const reading = readLarge(field.type, json[String(field.name)], replaced)
    if (reading === undefined) small.push(field)
    else setField(large, String(field.name), yield* reading)
  }
  return { ...Object(readerOf(new SchemaAST.Objects(small, []), replaced)(json)), ...large }
}

/** Decodes top-level fields, and their collections in small steps. */
export function* readState(fields: Fields, state: Row, replaced?: string): Reading<unknown> {
  if (replaced === undefined) return yield* readStruct(Schema.Struct(fields).ast, state)
  const [own, others] = split(fields, replaced)
  return Object.assign({}, yield* readStruct(others, state), yield* readStruct(own, state, replaced))
}
