/** Installs the current packages as they would be published. */
import { folders } from "../../scripts/packages.ts"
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
