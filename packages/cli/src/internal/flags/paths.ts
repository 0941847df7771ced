/**
 * Path arguments and flags with shell completion.
 *
 * The value is passed through unchanged. Effect's path parameters make it absolute, which would turn an empty string
 * (from an unset variable, for example) into the current directory.
 */
import * as Param from "effect/cli/Param"
import * as Primitive from "effect/cli/Primitive"

const path: Primitive.Primitive<string> = Object.assign(Primitive.Path("either"), { parse: Primitive.String.parse })

export const argument = (name: string) =>
  Param.makeSingle({ kind: Param.argumentKind, name, primitiveType: path, typeName: "path" })

export const flag = (name: string) =>
  Param.makeSingle({ kind: Param.flagKind, name, primitiveType: path, typeName: "path" })
