/** Assembles everything that a package publishes. */
import { mkdirSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { bundlePackage } from "./bundlePackage.ts"
import { manualOf } from "./manual.ts"
import { copyPackage } from "./packages.ts"

/** Writes a compiled package to `dist`, with its bundle and its manual. Run it in the project's root. */
export const assemblePackage = async (folder: string): Promise<void> => {
  const source = `packages/${folder}`
  const target = `dist/${folder}`
  copyPackage(source, target)
  await bundlePackage(source, target)
  for (const [file, contents] of manualOf(".", source)) {
    mkdirSync(join(target, dirname(file)), { recursive: true })
    writeFileSync(join(target, file), contents)
  }
}
