/**
 * Compiles an application's TypeScript with the compiler that it has installed. Node itself rejects enums, parameter
 * properties, and types that are imported without `type`, so it compiles only if there is no other.
 */
import * as Option from "effect/Option"
import * as Predicate from "effect/Predicate"
import { getTsconfig } from "get-tsconfig"
import { createRequire } from "node:module"
import { dirname } from "node:path"

/** Returns an ES module. */
type Compile = (source: string, file: string) => string

/** Returns a function of a package, if the file `from` can import it. */
const installed = (from: string, name: string, method: string) => {
  const library: unknown = Option.getOrUndefined(Option.liftThrowable(() => createRequire(from)(name))())
  const found = Predicate.hasProperty(library, method) ? library[method] : undefined
  return Predicate.isFunction(found) ? found : undefined
}

/** Returns the compiler of the application that contains the file `from`. */
export const find = (from: string): Compile | undefined => {
  const cache = new Map()
  const optionsOf = (file: string) => {
    const { experimentalDecorators, useDefineForClassFields, verbatimModuleSyntax } =
      getTsconfig(dirname(file), "tsconfig.json", cache)?.config.compilerOptions ?? {}
    return { experimentalDecorators, useDefineForClassFields, verbatimModuleSyntax }
  }

  // pnpm shows the esbuild of tsx only to tsx.
  const tsx = Option.liftThrowable(() => createRequire(from).resolve("tsx"))()
  const transform = installed(Option.getOrElse(tsx, () => from), "esbuild", "transformSync")
  if (transform !== undefined) {
    return (source, file) =>
      transform(source, {
        sourcefile: file,
        loader: file.endsWith("x") ? "tsx" : "ts",
        target: `node${process.versions.node}`,
        keepNames: true,
        tsconfigRaw: { compilerOptions: optionsOf(file) }
      }).code
  }

  // TypeScript 7 lacks this function.
  const transpile = installed(from, "typescript", "transpileModule")
  return transpile && ((source, fileName) => {
    const compilerOptions = { ...optionsOf(fileName), module: "esnext", target: "es2022", jsx: "react-jsx" }
    const { diagnostics, outputText } = transpile(source, { fileName, compilerOptions, reportDiagnostics: true })
    const [error] = diagnostics
    if (error === undefined) return outputText
    throw new SyntaxError(`${fileName}:${source.slice(0, error.start).split("\n").length}: ${error.messageText}`)
  })
}
