/**
 * Builds the packages and packs each as a tarball in `dist`, for `npm install` and `pnpm add`. Run it with
 * `pnpm packages`.
 */
import { execFileSync } from "node:child_process"
import { globSync, rmSync } from "node:fs"
import { join, resolve } from "node:path"
import { assemblePackage } from "./packaging/assemblePackage.ts"
import { folders } from "./packaging/packages.ts"

const run = (command: string, ...args: ReadonlyArray<string>) =>
  execFileSync(command, args, { stdio: "inherit", shell: process.platform === "win32" })

for (const tarball of globSync("dist/*.tgz")) rmSync(tarball)
console.log("Compiling the packages, which takes about a minute the first time …")
run("tsc", "-b", ...folders.map((folder) => join("packages", folder)))
console.log("Packing them …")
for (const folder of folders) await assemblePackage(folder)
run("npm", "pack", "--silent", "--pack-destination", "dist", ...folders.map((folder) => `./dist/${folder}`))
console.log(`\nInstall them in your project:\n  npm install effect @effect/platform-node ${resolve("dist")}/*.tgz`)
