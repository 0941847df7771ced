/** Decodes what a step declares that it reads. Other fields are ignored, and values that fail a check are accepted. */
import * as Predicate from "effect/Predicate"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import * as CompiledParsers from "../codec/compiledParsers.ts"
import { setField } from "../codec/strictJson.ts"
import { closestIn, retryUnchecked } from "../codec/uncheckedCodec.ts"
import * as ChunkPlan from "../snapshot/chunkPlan.ts"
import type { Reading } from "../snapshot/jsonScanner.ts"
import * as StreamingDecoder from "../snapshot/streamingDecoder.ts"
import type { Codec, Fields } from "./step.ts"
import * as StoredJson from "./storedJson.ts"
import type { Row } from "./storedRows.ts"

const decoderOf = (ast: SchemaAST.AST) => {
  const schema = Schema.make<Codec>(ast)
  return retryUnchecked(closestIn(schema, CompiledParsers.decoder(Schema.toCodecJson(schema))))
}

const readerOf = (struct: SchemaAST.Objects): (row: Row) => unknown => {
  const decode = decoderOf(struct)
  const names = struct.propertySignatures.map(({ name }) => String(name))
  return (row) => {
    const picked = {}
    for (const name of names) if (Object.hasOwn(row, name)) setField(picked, name, StoredJson.toPlain(row[name]))
    return decode(picked)
  }
}

/** Returns a function that decodes the fields of one row in one step. */
export const rowReader = (fields: Fields): (row: Row) => unknown => readerOf(Schema.Struct(fields).ast)

/** Undefined unless the value can be decoded in small steps. */
const readLarge = (ast: SchemaAST.AST, json: unknown): Reading<unknown> | undefined => {
  const plan = ChunkPlan.make(ast)
  if (!(json instanceof StoredJson.Collection)) {
    const isStruct = plan._tag === "Fields" && ast._tag === "Objects" && Predicate.isObject(json)
    return isStruct ? readStruct(ast, json) : undefined
  }
  if (plan._tag !== "Elements" && plan._tag !== "Entries") return undefined
  const codec = { ...plan.codec, decode: decoderOf(plan.codec.ast) }
  const whole: ChunkPlan.Plan = { _tag: "Whole", codec }
  const partial: ChunkPlan.Plan = plan._tag === "Entries"
    ? { ...plan, codec, value: whole }
    : { _tag: "Elements", kind: plan.kind, indexes: plan.indexes, codec, element: whole }
  return StoredJson.scan(StoredJson.textOf(json), (source) => StreamingDecoder.read(partial, source))
}

function* readStruct({ propertySignatures }: SchemaAST.Objects, json: Row): Reading<unknown> {
  const [large, small] = [{}, new Array<SchemaAST.PropertySignature>()]
  for (const field of propertySignatures) {
    const reading = readLarge(field.type, json[String(field.name)])
    if (reading === undefined) small.push(field)
    else setField(large, String(field.name), yield* reading)
  }
  return { ...Object(readerOf(new SchemaAST.Objects(small, []))(json)), ...large }
}

/** Decodes top-level fields, and their collections in small steps. */
export const readState = (fields: Fields, state: Row): Reading<unknown> => readStruct(Schema.Struct(fields).ast, state)
