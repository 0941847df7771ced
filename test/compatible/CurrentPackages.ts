/** Installs the current packages as they would be published. */
import { join } from "node:path"
import { bundlePackage } from "../../scripts/packaging/bundlePackage.ts"
import { folders, manifestOf } from "../../scripts/packaging/packages.ts"
import { install } from "../released/Packages.ts"
import { root, tsc } from "../released/Release.ts"

/** The compiler options of a strict project. */
export const compilerOptions = {
  strict: true,
  exactOptionalPropertyTypes: true,
  module: "NodeNext",
  target: "ES2024",
  lib: ["ES2024", "ESNext.Disposable"],
  types: ["node"],
  skipLibCheck: true,
  allowImportingTsExtensions: true,
  noEmit: true,
  pretty: false
}

/** Builds the packages incrementally and installs them in `directory`. */
export const installCurrent = (directory: string): void => {
  tsc(["-b", ...folders.map((folder) => `packages/${folder}`)], root)
  install(root, directory)
}

/** Like `installCurrent`, with the bundles that programs load when they run. */
export const installBundled = async (directory: string): Promise<void> => {
  installCurrent(directory)
  for (const folder of folders) {
    const source = join(root, "packages", folder)
    await bundlePackage(source, join(directory, "node_modules", manifestOf(source).name))
  }
}
