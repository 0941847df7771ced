/** The bundle size of a browser client of a service. */
import { join } from "node:path"
import { gzipSync } from "node:zlib"
import { build } from "vite"
import { ours } from "../Statistics.ts"
import type { Measured, Table } from "../Table.ts"

const entry = join(import.meta.dirname, "../nodes/browserClient.ts")

const measure = async (): Promise<Measured> => {
  const built = await build({
    configFile: false,
    logLevel: "silent",
    build: { write: false, minify: true, target: "es2022", rolldownOptions: { input: entry } }
  })
  const outputs = Array.isArray(built) ? built.flatMap((each) => each.output) : "output" in built ? built.output : []
  // A browser never loads the node's chunks.
  const all = outputs.flatMap((each) =>
    each.type === "chunk" && !each.moduleIds.some((id) => id.endsWith("/internal/lifecycle/startNode.ts")) ? [each] : []
  )
  // The schema compiler is loaded lazily, and the client works without it.
  const size = (isFirst: boolean) =>
    all.filter(({ isEntry }) => isEntry === isFirst).reduce((sum, { code }) => sum + gzipSync(code).length, 0) / 1024
  return [
    { what: "initial bundle", unit: "KiB", value: size(true) },
    { what: "lazily loaded", unit: "KiB", value: size(false) }
  ]
}

export const bundleSize: Table = {
  name: "bundle",
  title: "Browser bundle size",
  conditions: () =>
    "The JavaScript of a web page that shows a query result and sends a command, built by Vite, minified and gzipped.",
  rounds: { full: 1, quick: 1 },
  contestants: [{ name: ours, settings: "`Replicated.clientHttp`", measure }]
}
