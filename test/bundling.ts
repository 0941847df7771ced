/** Bundles the scripts that tests run as child processes. */
import { bundlePrograms } from "./bundle.ts"
import { bundles, sources } from "./programs.ts"

await bundlePrograms(sources, bundles)
