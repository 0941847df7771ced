/** One step of rewriting a schema. */
import * as SchemaAST from "effect/SchemaAST"

/** Returns the fields of an AST that hold its child schemas, with each child rewritten. */
export const mappedParts = (ast: SchemaAST.AST, rewrite: (part: SchemaAST.AST) => SchemaAST.AST): object => {
  switch (ast._tag) {
    case "Objects":
      return {
        propertySignatures: ast.propertySignatures.map(({ name, type }) =>
          new SchemaAST.PropertySignature(name, rewrite(type))
        ),
        indexSignatures: ast.indexSignatures.map(({ parameter, type }) =>
          new SchemaAST.IndexSignature(parameter, rewrite(type))
        )
      }
    case "Arrays":
      return { elements: ast.elements.map(rewrite), rest: ast.rest.map(rewrite) }
    case "Union":
      return { types: ast.types.map(rewrite) }
    case "Suspend":
      return { thunk: () => rewrite(ast.thunk()) }
    case "Declaration":
      return { typeParameters: ast.typeParameters.map(rewrite) }
    default:
      return {}
  }
}
