/** Finds the services among the exports of an application's modules. */
import type { NodeLayer } from "effect-raft/Replicated"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Predicate from "effect/Predicate"
import { readFileSync } from "node:fs"
import { pathToFileURL } from "node:url"
import { cannotRun, messageOf } from "./cannotRun.ts"
import type { Module } from "./modules.ts"

export interface Services {
  readonly layers: ReadonlyArray<NodeLayer<never>>
  /** Which exports the layers came from. */
  readonly origin: string
}

/** Checks the shape, because the application may have another copy of the core than the CLI. */
const isLayer = (value: unknown): value is NodeLayer<never> => typeof value === "function" && "machine" in value

const layerOf = (value: unknown): ReadonlyArray<NodeLayer<never>> => {
  if (isLayer(value)) return [value]
  return Predicate.hasProperty(value, "layer") && isLayer(value.layer) ? [value.layer] : []
}

/** Returns the longest list first, or else the single services as the source declares them. Exports have no order. */
const select = (exports: Readonly<Record<string, unknown>>, source: string) => {
  const entries = Object.entries(exports)
  const lists = entries
    .map(([name, value]) => ({ name, layers: Array.isArray(value) ? value.flatMap(layerOf) : [] }))
    .filter(({ layers }) => layers.length > 0)
  if (lists.length > 0) return lists.toSorted((one, other) => other.layers.length - one.layers.length)
  const declared = source.match(/\bexport\s+(?:\{[^}]*|(?:class|const|\* as)\s+[\w$]+|default)/g) ?? []
  const words = declared.join(" ").split(/[^\w$]+/)
  return entries
    .map(([name, value]) => ({ name, layers: layerOf(value) }))
    .filter(({ layers }) => layers.length > 0)
    .toSorted((one, other) => words.indexOf(one.name) - words.indexOf(other.name))
}

const loadFailure = ({ label }: Module, cause: unknown) => {
  const message = messageOf(cause)
  const advice = /strip-only mode|does not provide an export/.test(message)
    ? "\nIf this is valid TypeScript that needs a compiler, install esbuild in the application."
    : ""
  return cannotRun(`${label} failed to load: ${message}${advice}`)
}

const loadModule = Effect.fnUntraced(function*(module: Module) {
  const found = yield* Effect.tryPromise({
    try: async () => select(await import(pathToFileURL(module.file).href), readFileSync(module.file, "utf8")),
    catch: (cause) => loadFailure(module, cause)
  })
  if (found.length === 0) {
    return yield* cannotRun(
      `${module.label} exports no service. Name a module that exports a service class with a static layer, `
        + "a result of toLayer, or the list that you pass to RaftNode.serve or RaftNode.layer. "
        + "If the deployed version has its services in another module, name that with --deployed"
    )
  }
  return {
    layers: found.flatMap(({ layers }) => layers),
    origin: `${found.map(({ name }) => name).join(", ")} in ${module.label}`
  }
})

/** Imports the modules in order, and drops duplicate layers. */
export const load = (modules: ReadonlyArray<Module>) =>
  Effect.map(Effect.forEach(modules, loadModule), (found): Services => ({
    layers: [...new Set(found.flatMap(({ layers }) => layers))],
    origin: Arr.dedupe(found.map(({ origin }) => origin)).join("; ")
  }))
