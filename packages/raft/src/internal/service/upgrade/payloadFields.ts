/**
 * The fields of a payload, at any depth: which ones a schema has, and whether a payload uses one of them.
 *
 * Releases have the JSON in common. In the code a field may have another name, or stand in a class. So nodes compare
 * the fields of the JSON before a new one is used.
 */
import type * as SchemaAST from "effect/SchemaAST"

/** The names on the way to a field. `each` stands for the members of an array or a record. */
export type Path = ReadonlyArray<string>

const each = "*"

/**
 * Returns the paths of all fields. Does not look into declarations, and into a schema that contains itself only once.
 * Without `above`, the schemas around this one, it does not look behind `Schema.suspend`.
 */
export const fieldsOf = (ast: SchemaAST.AST, above?: ReadonlyArray<SchemaAST.AST>): ReadonlyArray<Path> => {
  if (above?.includes(ast) === true) return []
  const below = (name: string, type: SchemaAST.AST): ReadonlyArray<Path> =>
    fieldsOf(type, above && [...above, ast]).map((path) => [name, ...path])
  switch (ast._tag) {
    case "Objects": {
      const named = ast.propertySignatures.flatMap(({ name, type }) =>
        typeof name === "string" ? [[name], ...below(name, type)] : []
      )
      return [...named, ...ast.indexSignatures.flatMap(({ type }) => below(each, type))]
    }
    case "Arrays":
      return [...ast.elements, ...ast.rest].flatMap((type) => below(each, type))
    case "Union":
      return ast.types.flatMap((type) => fieldsOf(type, above))
    case "Suspend":
      return above === undefined ? [] : fieldsOf(ast.thunk(), above)
    default:
      return []
  }
}

export const nameOf = (path: Path): string => path.join(".")

/** Tells whether the JSON of a payload has something in the field. */
export const uses = (json: unknown, [name, ...rest]: Path): boolean => {
  if (name === undefined) return true
  if (typeof json !== "object" || json === null) return false
  return name === each
    ? Object.values(json).some((member) => uses(member, rest))
    : Object.hasOwn(json, name) && uses(Reflect.get(json, name), rest)
}
