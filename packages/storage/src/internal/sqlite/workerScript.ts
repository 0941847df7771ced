/** Locates `worker.ts`. In the published bundle, `scripts/packaging/bundlePackage.ts` replaces this module. */
import { extname } from "node:path"

/** The worker's file, which has this file's extension, or in the bundle the worker's code. */
export const workerScript: URL | string = new URL(`./worker${extname(import.meta.url)}`, import.meta.url)
