/**
 * Rejects a lossy state schema. Snapshots are JSON, and in some unions two different values have the same JSON.
 *
 * In `Union([String, Date])` a date is encoded as a string and stays a string when decoded; in `optional(NullOr(…))`
 * undefined becomes null. A node would then diverge after a restart. This module round-trips sample values through each
 * union member.
 */
import * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"
import { isExhaustion } from "../../primitives/resourceErrors.ts"
import { partsOf, some } from "../../schema/ast/schemaAst.ts"
import * as ValueCheck from "../../state/legacy/valueCheck.ts"

/** Throws if a snapshot would change some value of a field. The error names the first such field. */
export const check = (service: string, state: SchemaAST.AST): void => {
  checkFinite(service, state)
  const found = find(Schema.toType(Schema.make(state)).ast, "", new Set())
  if (found === undefined) return
  throw new TypeError(
    `${service}: the state cannot be restored from a snapshot: in ${found.path || "the state"}, ${found.what}. ` +
      `Use a schema whose members differ in their JSON, for example optionalKey(NullOr(…)) or a tagged struct`
  )
}

/** Throws if a schema is infinite, which happens when `Schema.suspend` builds a new schema at every level. */
const checkFinite = (service: string, state: SchemaAST.AST): void => {
  try {
    some(state, () => false)
  } catch (cause) {
    if (!isExhaustion(cause)) throw cause
    throw new TypeError(
      `${service}: the state schema expands without end. ` +
        `Store the recursive schema in a constant, and return that constant from Schema.suspend`,
      { cause }
    )
  }
}

interface Problem {
  readonly path: string
  readonly what: string
}

const find = (ast: SchemaAST.AST, path: string, seen: Set<SchemaAST.AST>): Problem | undefined => {
  if (seen.has(ast)) return undefined
  seen.add(ast)
  if (ast._tag === "Union") {
    const what = tryMembers(ast)
    if (what !== undefined) return { path, what }
  }
  for (const [index, part] of partsOf(ast).entries()) {
    const name = ast._tag === "Objects" ? String(ast.propertySignatures[index]?.name ?? "") : ""
    const found = find(part, path === "" || name === "" ? path + name : `${path}.${name}`, seen)
    if (found !== undefined) return found
  }
  return undefined
}

const tryMembers = (union: SchemaAST.Union): string | undefined => {
  // The frozen check accepts every definition that a release accepted.
  const test = ValueCheck.make(union)
  for (const member of union.types) {
    const accepts = Schema.is(Schema.make(member))
    for (const example of examples) {
      const found = accepts(example) ? test(example, () => {}) : undefined
      if (found !== undefined) return found
    }
  }
  return undefined
}

/**
 * Values whose JSON may collide with that of another type. `NaN` is omitted because unions of numbers and strings are
 * common; a command that stores `NaN` in such a union is rejected.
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
