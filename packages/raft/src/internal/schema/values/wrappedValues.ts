/**
 * Reads the content of Effect containers such as `Redacted`, `Chunk` and `Exit`. Visiting their fields would miss the
 * content, or run into caches and cycles.
 */
import * as Cause from "effect/Cause"
import * as Chunk from "effect/Chunk"
import * as Exit from "effect/Exit"
import * as Redacted from "effect/Redacted"
import * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"
import type { Assumption } from "../../../shared/Assumptions.ts"
import { changed } from "../ast/decodingDefault.ts"
import { idOf } from "../ast/schemaAst.ts"

const ofReason = (reason: Cause.Reason<unknown>): ReadonlyArray<unknown> => [
  reason._tag,
  reason._tag === "Fail" ? reason.error : reason._tag === "Die" ? reason.defect : reason.fiberId
]

/** `Graph` is not a stable module of Effect, so a graph is recognized by its fields. */
const ofGraph = (value: object): ReadonlyArray<unknown> | undefined => {
  const { edges, nodes }: Readonly<Record<string, unknown>> = Object(value)
  if (!(edges instanceof Map && nodes instanceof Map)) return undefined
  return [...nodes, ...Array.from(edges, ([index, { data, source, target }]) => [index, source, target, data])].flat()
}

/**
 * Returns the values in an Effect container, with the tags and indexes that locate them. Undefined for other objects.
 */
export const wrappedIn = (value: object): Iterable<unknown> | undefined => {
  // Handle plain objects first. Effect's type guards test string keys, which plain data may have too.
  if (Object.getPrototypeOf(value) === Object.prototype) return undefined
  if (Chunk.isChunk(value)) return value
  if (Redacted.isRedacted(value)) return [Redacted.value(value)]
  if (Exit.isExit(value)) return Exit.isSuccess(value) ? [value.value] : wrappedIn(value.cause)
  if (Cause.isCause(value)) return value.reasons.flatMap(ofReason)
  if (Cause.isReason(value)) return ofReason(value)
  return "~effect/Graph" in value ? ofGraph(value) : undefined
}

export const isGraph = (ast: SchemaAST.AST): boolean => idOf(ast) === "effect/schema/Graph"

/** `Schema.Graph` is not stable either, so the application's schema creates the sample. */
export const graphFields = (ast: SchemaAST.AST): Assumption => ({
  dependency: "effect",
  detail: "the fields of a Graph",
  check: () => {
    const typeParameters = [Schema.String.ast, Schema.String.ast]
    const bare = changed(ast, { typeParameters, checks: undefined, encoding: undefined, encodingChecks: undefined })
    const graph = Schema.decodeUnknownOption(Schema.toCodecJson(Schema.make<Schema.Codec<object>>(bare)))({
      type: Object(ast.annotations?.["representation"]).payload,
      nodes: [{ index: 0, data: "node" }],
      edges: [{ index: 0, source: 0, target: 0, data: "edge" }]
    })
    // An application can annotate its graph with another JSON format, which the sample does not have.
    return graph._tag === "None" || Array.from(wrappedIn(graph.value) ?? []).join() === "0,node,0,0,0,edge"
  }
})

/**
 * Maps the content of a `Redacted`, `Exit` or `Cause`, except defects. Returns other objects unchanged. `map` receives
 * each contained value, and the index of that value's type among the schema's type parameters.
 */
export const mapWrapped = (value: object, map: (part: unknown, index: number) => unknown): unknown => {
  if (Object.getPrototypeOf(value) === Object.prototype) return value
  if (Redacted.isRedacted(value)) return Redacted.make(map(Redacted.value(value), 0), { label: value.label })
  if (Exit.isExit(value)) {
    return Exit.isSuccess(value)
      ? Exit.succeed(map(value.value, 0))
      : Exit.failCause(Cause.map(value.cause, (error) => map(error, 1)))
  }
  return Cause.isCause(value) ? Cause.map(value, (error) => map(error, 0)) : value
}
