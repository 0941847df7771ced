/** The script with which a worker process runs the sources on its standard input. See `workerSources.ts`. */

/**
 * The script is a single line, because process listings show it. Node writes its compile cache, if enabled, only at a
 * normal exit. Workers are killed instead, so the script flushes the cache.
 */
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
await import(sources.keys().next().value);
nodeModule.flushCompileCache?.()`.replaceAll(/\s+/g, " ")
