/** Bundles sources with Vite for tests. */
import { mkdirSync, renameSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { pathToFileURL } from "node:url"
import { build, type InlineConfig, type Plugin } from "vite"
import { eagerDriver } from "../scripts/packaging/bundlePackage.ts"

/** Bundles with Vite and returns the output chunks. Writes files only if the options enable it. */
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

/**
 * Replaces `import.meta.url` and `import.meta.dirname` with the source's location, so that bundles find their assets.
 */
const sourceLocations: Plugin = {
  name: "source-locations",
  enforce: "pre",
  transform: {
    filter: { id: /\.[jt]s$/, code: /import\.meta\.(?:url|dirname)/ },
    handler: (code, id) =>
      code.replaceAll("import.meta.url", JSON.stringify(pathToFileURL(id).href))
        .replaceAll("import.meta.dirname", JSON.stringify(dirname(id)))
  }
}

/** Bundles Node.js scripts into a folder, each as `NAME.mjs`. A bundle starts in a third of the time of its sources. */
export const bundlePrograms = async (sources: Readonly<Record<string, string>>, folder: string): Promise<void> => {
  const output = { entryFileNames: "[name].mjs", chunkFileNames: "[name].mjs" }
  const files = await bundle({
    plugins: [sourceLocations, eagerDriver],
    build: { ssr: true, rolldownOptions: { input: { ...sources }, output } },
    ssr: { noExternal: true, external: ["vitest", "@effect/vitest"] }
  })
  mkdirSync(folder, { recursive: true })
  // Write the entry points last, so that their imports already exist.
  for (const { code, fileName } of files.sort((one, other) => Number(one.isEntry) - Number(other.isEntry))) {
    // Replace the file atomically, because another test may be starting it.
    const temporary = join(folder, `${fileName}.${process.pid}`)
    writeFileSync(temporary, code)
    renameSync(temporary, join(folder, fileName))
  }
}
