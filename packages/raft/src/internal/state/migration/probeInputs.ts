/** Builds a few inputs on which two versions of a step can be compared. A generator would need `effect/Arbitrary`. */
import * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"
import { succeeds } from "../normalize/roundTripCheck.ts"
import { formsOf } from "../snapshot/schemaMismatch.ts"
import type { Codec } from "./step.ts"

type AST = SchemaAST.AST

/** Bounds the work for a recursive or a very wide schema. */
const maxDepth = 8
const maxParts = 2000

const uuid = "123e4567-e89b-42d3-a456-426614174000"

/** Zero, one and empty text would hide the difference between most conversions, so they come last. */
const scalarSets: ReadonlyArray<ReadonlyArray<unknown>> = [
  [1234, 7, " Ab c-D ", "Ann@Example.com", true, "2001-02-03T04:05:06.789Z", "1234", 1, uuid],
  [3, "x", false, "1999-12-31T23:59:59.000Z", "3", 0, uuid]
]

export const accepts = (type: AST, json: unknown): boolean =>
  succeeds(Schema.decodeUnknownSync(Schema.make<Codec>(type)), json)

const probeOf = (root: AST, scalars: ReadonlyArray<unknown>): unknown => {
  let parts = 0
  const shapeOf = (form: AST, depth: number): ReadonlyArray<unknown> => {
    if (form._tag === "Literal") return [form.literal]
    if (form._tag === "Enum") return form.enums.map(([, value]) => value)
    if (depth > maxDepth || parts++ > maxParts) return []
    if (form._tag === "Arrays") return [[...form.elements, ...form.rest].map((each) => valueOf(each, depth + 1))]
    if (form._tag !== "Objects") return []
    const fields = form.propertySignatures.map(({ name, type }) => [name, valueOf(type, depth + 1)] as const)
    return [Object.fromEntries(fields.filter(([, value]) => value !== undefined))]
  }
  const valueOf = (type: AST, depth: number): unknown =>
    [...formsOf(type).flatMap((form) => shapeOf(form, depth)), ...scalars, [], null].find((json) => accepts(type, json))
  return valueOf(root, 0)
}

/** Returns JSON that the schema accepts. It may find none, as for a string with a pattern. */
export const probesOf = (schema: Codec): ReadonlyArray<unknown> =>
  scalarSets.map((scalars) => probeOf(Schema.toCodecJson(schema).ast, scalars)).filter((json) => json !== undefined)
