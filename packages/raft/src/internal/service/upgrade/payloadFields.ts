/**
 * Lists the fields of a payload schema at any depth, and tests whether a payload uses a given field.
 *
 * Nodes compare the field names in the JSON, because a version may rename a field in code without changing its JSON.
 * `requiredFields.ts` has more precise paths, but the list of a node's commands has the paths of this module.
 */
import type * as SchemaAST from "effect/SchemaAST"
import { unlimited } from "./boundedFields.ts"
import { contains } from "./requiredFields.ts"

/** The path to a field. `wildcard` stands for the elements of an array or record. */
export type Path = ReadonlyArray<string>

const wildcard = "*"

/**
 * Returns the paths of all fields. Skips declarations, and expands a recursive schema only once. `ancestors` are the
 * enclosing schemas.
 */
export const fieldsOf = (
  ast: SchemaAST.AST,
  ancestors: ReadonlyArray<SchemaAST.AST>,
  limit = unlimited
): ReadonlyArray<Path> => {
  if (ancestors.includes(ast)) return []
  const nested = (name: string, type: SchemaAST.AST): ReadonlyArray<Path> => {
    const next = limit()
    return next === undefined
      ? []
      : fieldsOf(type, [...ancestors, ast], next).map((path) => [name, ...path])
  }
  switch (ast._tag) {
    case "Objects": {
      const named = ast.propertySignatures.flatMap(({ name, type }) =>
        typeof name === "string" ? [[name], ...nested(name, type)] : []
      )
      return [...named, ...ast.indexSignatures.flatMap(({ type }) => nested(wildcard, type))]
    }
    case "Arrays":
      return [...ast.elements, ...ast.rest].flatMap((type) => nested(wildcard, type))
    case "Union":
      return ast.types.flatMap((type) => fieldsOf(type, ancestors, limit))
    case "Suspend":
      return fieldsOf(ast.thunk(), ancestors, limit)
    default:
      return []
  }
}

export const nameOf = (path: Path): string => path.join(".")

/** Returns whether the JSON of a payload has a value at the path. */
export const uses = (json: unknown, path: Path): boolean =>
  contains(json, path.map((name) => name === wildcard ? null : name))
