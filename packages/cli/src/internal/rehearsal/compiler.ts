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

const orUndefined = (load: () => unknown): unknown => Option.getOrUndefined(Option.liftThrowable(load)())

const methodOf = (owner: unknown, method: string) => {
  const found = Predicate.hasProperty(owner, method) ? owner[method] : undefined
  return Predicate.isFunction(found) ? found : undefined
}

/** Returns a function of a package, if the file `from` can import it. */
const installed = (from: string, name: string, method: string) =>
  methodOf(orUndefined(() => createRequire(from)(name)), method)

/** Returns `transpileModule` of TypeScript 7.1 or later. It starts a process, which ends with this one. */
const nativeTranspiler = (from: string) => {
  const api = orUndefined(() => new (createRequire(from)("typescript/sync").API)())
  return methodOf(api, "transpileModule")?.bind(api)
}

/** `ModuleKind.ESNext`, `ScriptTarget.ES2022` and `JsxEmit.ReactJSX`. TypeScript 7 crashes on their names. */
const output = { module: 99, target: 9, jsx: 4 }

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

  const transpile = installed(from, "typescript", "transpileModule") ?? nativeTranspiler(from)
  return transpile && ((source, fileName) => {
    const compilerOptions = { ...optionsOf(fileName), ...output }
    const { diagnostics = [], outputText } = transpile(source, { fileName, compilerOptions, reportDiagnostics: true })
    const [error] = diagnostics
    if (error === undefined) return outputText
    // TypeScript 7 has renamed both fields.
    const line = source.slice(0, error.start ?? error.pos).split("\n").length
    throw new SyntaxError(`${fileName}:${line}: ${error.messageText ?? error.text}`)
  })
}
