/** Lets Node import both versions of an application from sources that were written for a compiler or a bundler. */
import * as Effect from "effect/Effect"
import { readFileSync } from "node:fs"
import * as Module from "node:module"
import { dirname, join, relative, resolve, sep } from "node:path"
import { fileURLToPath, pathToFileURL } from "node:url"
import type { Release } from "../release/copyRelease.ts"
import * as TsconfigPaths from "../release/tsconfigPaths.ts"
import * as Compiler from "./compiler.ts"

/** One copy of the core must host both versions, even if the repository contains these packages. */
const sharedPackages = /^(?:effect|effect-raft|@effect-raft)(?:\/|$)/

/** Returns the path of a module that belongs to the repository, and not to an installed package. */
const ownFile = ({ checkout, root }: Release, url: string | undefined): string | undefined => {
  if (url?.startsWith("file:") !== true) return undefined
  const file = fileURLToPath(url)
  const base = [checkout, root].find((folder) => file.startsWith(join(folder, sep)))
  return base === undefined || relative(base, file).split(sep).includes("node_modules") ? undefined : file
}

const resolver = (release: Release): Module.ResolveHookSync => {
  const { checkout, root } = release
  const matcherOf = TsconfigPaths.matchers(root)
  return (specifier, context, next) => {
    const parent = ownFile(release, context.parentURL)
    const isImport = [...context.conditions].includes("import")
    if (parent === undefined || !isImport || Module.isBuiltin(specifier)) return next(specifier, context)
    const isDeployed = parent.startsWith(checkout + sep)
    if (sharedPackages.test(specifier)) {
      const current = isDeployed ? join(root, relative(checkout, parent)) : parent
      return next(specifier, { ...context, parentURL: pathToFileURL(current).href })
    }
    // The checkout's aliases are relative imports already.
    const aliases = isDeployed ? undefined : matcherOf(dirname(parent))
    const paths = specifier.startsWith(".") ? [resolve(dirname(parent), specifier)] : aliases?.(specifier) ?? []
    const [file] = paths.flatMap((path) => TsconfigPaths.sourceAt(path) ?? [])
    const resolved = next(file === undefined ? specifier : pathToFileURL(file).href, context)
    return resolved.url.endsWith(".json") ? { ...resolved, importAttributes: { type: "json" } } : resolved
  }
}

const loader = (release: Release, application: string): Module.LoadHookSync => {
  const compile = Compiler.find(application)
  return (url, context, next) => {
    const file = ownFile(release, url)
    if (file === undefined || !/\.(?:ts|mts|tsx)$/.test(file)) return next(url, context)
    // Sources use `import` even if their package is compiled to CommonJS.
    const source = readFileSync(file, "utf8")
    return compile === undefined
      ? { format: "module-typescript", source, shortCircuit: true }
      : { format: "module", source: compile(source, file), shortCircuit: true }
  }
}

/** Registers the hooks until the scope closes. `application` is a file of the working tree. */
export const register = (release: Release, application: string) =>
  Effect.acquireRelease(
    Effect.sync(() => Module.registerHooks({ resolve: resolver(release), load: loader(release, application) })),
    (hooks) => Effect.sync(() => hooks.deregister())
  )
