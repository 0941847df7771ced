/**
 * The code of a worker process. The node reads it once, and passes it to each worker on standard input.
 *
 * Workers start on demand, and by then a deployment may have replaced or removed the package's files. A worker also
 * resolves no modules, so it needs none of the application's loaders, such as that of Yarn PnP.
 *
 * In the published bundle, `scripts/packaging/bundlePackage.ts` replaces this module with one that contains the code.
 */
import * as Result from "effect/Result"
import { readFileSync } from "node:fs"
import { createRequire } from "node:module"
import { basename, extname } from "node:path"
import { pathToFileURL } from "node:url"

/** Matches static imports in this project's formatting, apart from those of types and built-in modules. */
const imports = /^((?:import|export) (?!type )(?:[\w\s{},*$]+ from )?)"(?!node:)([^"]+)"/gm

/** The scheme is not `file:`, so that no runtime looks for the module on disk. */
const nameOf = (url: URL): string => `effect-raft:${url.pathname}`

/** Returns a JSON list of the name and source of `entry`, followed by those of all modules that it needs. */
const read = (entry: URL): string => {
  const sources = new Map<string, string>()
  const add = (url: URL): string => {
    const name = nameOf(url)
    if (sources.has(name)) return name
    sources.set(name, "")
    const link = (_: string, start: string, path: string) =>
      `${start}"${add(path.startsWith(".") ? new URL(path, url) : pathToFileURL(createRequire(url).resolve(path)))}"`
    sources.set(name, readFileSync(url, "utf8").replaceAll(imports, link))
    return name
  }
  add(entry)
  return JSON.stringify([...sources])
}

/** In an application's bundle, the worker file is missing, or is a file of the application that has the same name. */
const isBundled = !basename(import.meta.url).startsWith("workerSources.")

const bundled = "@effect-raft/sql was bundled from its sources or for a browser, so it cannot start its child " +
  "processes. Bundle the installed package for Node.js, for example with esbuild's --platform=node"

/** Read while the package loads, so that both are one version. A failure matters only once a worker is needed. */
const sources = isBundled
  ? Result.fail(new Error(bundled))
  : Result.try(() => read(new URL(`./worker${extname(import.meta.url)}`, import.meta.url)))

export const get = (): string => Result.getOrThrow(sources)

export const isTypeScript: boolean = import.meta.url.endsWith(".ts")
