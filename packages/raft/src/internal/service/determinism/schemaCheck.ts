/**
 * Refuses a state whose schema loses values: a snapshot is JSON, and in some unions two values have the same JSON.
 *
 * In `Union([String, Date])` a date is written as a text and read back as one; in `optional(NullOr(…))` undefined
 * becomes null. After a restart, a node would then answer differently from the others. So this module tries example
 * values with each member of a union.
 */
import * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"
import * as RoundTripCheck from "./roundTripCheck.ts"

/** Throws an error that names the first field whose values would not all come back from a snapshot. */
export const check = (service: string, state: SchemaAST.AST): void => {
  const found = find(Schema.toType(Schema.make(state)).ast, "", new Set())
  if (found === undefined) return
  throw new TypeError(
    `${service}: the state cannot be restored from a snapshot: in ${found.path || "the state"}, ${found.what}. ` +
      `Use a schema whose members differ in their JSON, for example optionalKey(NullOr(…)) or a tagged struct`
  )
}

/**
 * Whether a payload can have a number for which another type of a union has the same JSON: `NaN` is written as the text
 * "NaN".
 */
export const confusesNumbers = (payload: SchemaAST.AST): boolean =>
  find(Schema.toType(Schema.make(payload)).ast, "", new Set(), [Number.NaN, "NaN"]) !== undefined

interface Fault {
  readonly path: string
  readonly what: string
}

const find = (
  ast: SchemaAST.AST,
  path: string,
  seen: Set<SchemaAST.AST>,
  values: ReadonlyArray<unknown> = examples
): Fault | undefined => {
  if (seen.has(ast)) return undefined
  seen.add(ast)
  if (ast._tag === "Union") {
    const what = tryMembers(ast, values)
    if (what !== undefined) return { path, what }
  }
  for (const [name, part] of partsOf(ast)) {
    const found = find(part, path === "" || name === "" ? path + name : `${path}.${name}`, seen, values)
    if (found !== undefined) return found
  }
  return undefined
}

const partsOf = (ast: SchemaAST.AST): ReadonlyArray<readonly [name: string, part: SchemaAST.AST]> => {
  const unnamed = (parts: ReadonlyArray<SchemaAST.AST>) => parts.map((part) => ["", part] as const)
  switch (ast._tag) {
    case "Objects":
      return [
        ...ast.propertySignatures.map(({ name, type }) => [String(name), type] as const),
        ...unnamed(ast.indexSignatures.map(({ type }) => type))
      ]
    case "Arrays":
      return unnamed([...ast.elements, ...ast.rest])
    case "Union":
      return unnamed(ast.types)
    case "Declaration":
      return unnamed(ast.typeParameters)
    case "Suspend":
      return unnamed([ast.thunk()])
    default:
      return []
  }
}

const tryMembers = (union: SchemaAST.Union, values: ReadonlyArray<unknown>): string | undefined => {
  const test = RoundTripCheck.make(union)
  for (const member of union.types) {
    const accepts = Schema.is(Schema.make(member))
    for (const example of values) {
      const found = accepts(example) ? test(example, () => {}) : undefined
      if (found !== undefined) return found
    }
  }
  return undefined
}

/**
 * Values whose JSON another type may have as well. `NaN` is left out: unions of numbers and texts are common, and a
 * command that puts `NaN` there is refused.
 */
const examples: ReadonlyArray<unknown> = [
  undefined,
  null,
  1n,
  new Date(0),
  new Uint8Array([1]),
  "1",
  "1970-01-01T00:00:00.000Z",
  "AQ=="
]
