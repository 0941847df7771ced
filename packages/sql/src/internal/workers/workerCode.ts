/**
 * The code of a worker process. The node reads it once, and passes it to each worker on standard input.
 *
 * Workers start on demand, and by then a deployment may have replaced or removed the package's files. A worker also
 * resolves no modules, so it needs none of the application's loaders, such as that of Yarn PnP.
 */
import { readFileSync } from "node:fs"
import { createRequire } from "node:module"
import { pathToFileURL } from "node:url"

/** Matches static imports in this project's formatting, apart from those of types and built-in modules. */
const imports = /^((?:import|export) (?!type )(?:[\w\s{},*$]+ from )?)"(?!node:)([^"]+)"/gm

/** The scheme is not `file:`, so that no runtime looks for the module on disk. */
const nameOf = (url: URL): string => `effect-raft:${url.pathname}`

/** Returns a JSON list of the name and source of `entry`, followed by those of all modules that it needs. */
export const read = (entry: URL): string => {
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

/** The script that runs the result of `read`. It is a single line, because process listings show it. */
export const loader = `
const sources = new Map(await (await import("node:stream/consumers")).json(process.stdin));
const nodeModule = await import("node:module");
const moduleOf = (source, isTyped) => isTyped && process.versions.deno
  ? { source: nodeModule.stripTypeScriptTypes(source), format: "module" }
  : { source, format: isTyped ? "module-typescript" : "module" };
if (process.versions.bun) Bun.plugin({
  setup: (build) => sources.forEach((contents, url) => build.module(url, () => ({ contents, loader: "ts" })))
});
else nodeModule.registerHooks({
  resolve: (url, context, next) => sources.has(url) ? { url, shortCircuit: true } : next(url, context),
  load: (url, context, next) => sources.has(url)
    ? { ...moduleOf(sources.get(url), url.endsWith(".ts")), shortCircuit: true }
    : next(url, context)
});
await import(sources.keys().next().value)`.replaceAll(/\s+/g, " ")
