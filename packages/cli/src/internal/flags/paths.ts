/**
 * Arguments and flags that name a file or a directory, so that shells complete them.
 *
 * The text stays as it was typed. Effect's own make a path absolute, and would take a name that was left empty, as of a
 * variable that is not set, for the current directory.
 */
import * as Param from "effect/cli/Param"
import * as Primitive from "effect/cli/Primitive"

const path: Primitive.Primitive<string> = Object.assign(Primitive.Path("either"), { parse: Primitive.String.parse })

export const argument = (name: string) =>
  Param.makeSingle({ kind: Param.argumentKind, name, primitiveType: path, typeName: "path" })

export const flag = (name: string) =>
  Param.makeSingle({ kind: Param.flagKind, name, primitiveType: path, typeName: "path" })
