/** Bundles a script with the packages of a released version, for a test that starts it several times. */
import { basename, join } from "node:path"
import { bundlePrograms } from "../fixtures/bundle.ts"
import { copyPrograms, type Release } from "./Release.ts"

/** Returns the file to run. `imported` lists the files that the script imports. */
export const bundleProgram = async (
  release: Release,
  file: string,
  ...imported: ReadonlyArray<string>
): Promise<string> => {
  const sources = copyPrograms(release, [file, ...imported])
  const folder = join(sources, "bundles", basename(file, ".ts"))
  await bundlePrograms({ main: join(sources, basename(file)) }, folder)
  return join(folder, "main.mjs")
}
