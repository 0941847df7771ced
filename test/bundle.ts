import { mkdirSync, renameSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { pathToFileURL } from "node:url"
import { build, type InlineConfig, type Plugin } from "vite"

/** Bundles programs or modules, and returns the files of the result. It writes them only if the options say so. */
export const bundle = async (options: InlineConfig) => {
  const built = await build({
    configFile: false,
    logLevel: "silent",
    ...options,
    build: { target: "es2022", write: false, ...options.build }
  })
  const outputs = Array.isArray(built) ? built.flatMap((each) => each.output) : "output" in built ? built.output : []
  return outputs.flatMap((each) => each.type === "chunk" ? [each] : [])
}

/** Lets a bundle find pages and other files where its sources find them. */
const places: Plugin = {
  name: "places",
  enforce: "pre",
  transform: {
    filter: { id: /\.[jt]s$/, code: /import\.meta\.(?:url|dirname)/ },
    handler: (code, id) =>
      code.replaceAll("import.meta.url", JSON.stringify(pathToFileURL(id).href))
        .replaceAll("import.meta.dirname", JSON.stringify(dirname(id)))
  }
}

/** Keeps what bundlers leave out. Without it, a node waits until its driver is loaded: in virtual time for ever. */
const driver: Plugin = {
  name: "driver",
  transform: { filter: { id: /eagerLoad\.[jt]s$/ }, handler: () => ({ moduleSideEffects: true }) }
}

/**
 * Bundles programs for Node into a folder, each as `NAME.mjs`. Such a program starts in a third of the time that its
 * sources need.
 */
export const bundlePrograms = async (sources: Readonly<Record<string, string>>, folder: string): Promise<void> => {
  const output = { entryFileNames: "[name].mjs", chunkFileNames: "[name].mjs" }
  const files = await bundle({
    plugins: [places, driver],
    build: { ssr: true, rolldownOptions: { input: { ...sources }, output } },
    ssr: { noExternal: true, external: ["vitest", "@effect/vitest"] }
  })
  mkdirSync(folder, { recursive: true })
  // The programs come last, so that one that is there finds what it imports.
  for (const { code, fileName } of files.sort((one, other) => Number(one.isEntry) - Number(other.isEntry))) {
    // A program may start from the file meanwhile. It finds the earlier text or the new one, and never a part.
    const draft = join(folder, `${fileName}.${process.pid}`)
    writeFileSync(draft, code)
    renameSync(draft, join(folder, fileName))
  }
}
