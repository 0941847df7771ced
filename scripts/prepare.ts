/**
 * The `prepare` script, which runs after each install of the workspace.
 *
 * Under pnpm, for contributors, it patches the type checker with Effect's diagnostics. Under npm, for installs from
 * git, it builds the packages into `dist`, which the root manifest's dependencies point to.
 */
import { execFileSync } from "node:child_process"
import { join, resolve } from "node:path"
import { assemblePackage } from "./packaging/assemblePackage.ts"
import { folders, linkPackage, linkStableDrizzle, manifestOf } from "./packaging/packages.ts"

const run = (command: string, ...args: ReadonlyArray<string>) =>
  execFileSync(command, args, { stdio: "inherit", shell: process.platform === "win32" })

if (!process.env["npm_config_user_agent"]?.startsWith("npm/")) {
  run("effect-tsgo", "patch")
} else {
  const sources = folders.map((folder) => join("packages", folder))
  for (const source of sources) linkPackage(".", manifestOf(source).name, resolve(source))
  linkStableDrizzle("packages/sql")
  linkPackage("packages/sql", "drizzle-orm-rc", resolve("node_modules/drizzle-orm"))
  run("tsc", "-b", ...sources)
  for (const folder of folders) await assemblePackage(folder)
}
