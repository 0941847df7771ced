/** Runs this checkout's benchmark programs on other packages: another checkout's, the bundles or the tarballs. */
import { execFileSync, type StdioOptions } from "node:child_process"
import { cpSync, existsSync, globSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join, resolve } from "node:path"
import { bundlePackage } from "../../scripts/packaging/bundlePackage.ts"
import { copyManifest, folders, linkPackage, manifestOf } from "../../scripts/packaging/packages.ts"

/** Copies the programs to a temporary project without packages. */
const makeProject = (): string => {
  const project = mkdtempSync(join(tmpdir(), "effect-raft-bench-"))
  process.once("exit", () => rmSync(project, { recursive: true, force: true }))
  writeFileSync(join(project, "package.json"), JSON.stringify({ type: "module" }))
  const peers = join(import.meta.dirname, "peers")
  cpSync(import.meta.dirname, join(project, "test/bench"), { recursive: true, filter: (path) => path !== peers })
  return project
}

const modulesOf = (checkout: string): string => {
  const modules = resolve(checkout, "node_modules")
  if (existsSync(join(modules, "@effect-raft/node"))) return modules
  throw new Error(`${checkout} has no @effect-raft/node: name an installed checkout of 0.6.0 or later`)
}

/** Returns a copy of `nodes` that imports the sources of the packages in `checkout`. */
export const nodesOn = (checkout: string): string => {
  const project = makeProject()
  symlinkSync(modulesOf(checkout), join(project, "node_modules"))
  return join(project, "test/bench/nodes")
}

/** Returns a copy of `nodes` that imports the bundles of the packages in `checkout`, as an application does. */
export const bundledNodesOn = async (checkout: string): Promise<string> => {
  const [modules, project] = [modulesOf(checkout), makeProject()]
  if (!existsSync(join(checkout, "scripts/packaging/bundlePackage.ts"))) {
    throw new Error(`${checkout} has no bundles: name an installed checkout of 0.7.0 or later`)
  }
  for (const folder of folders) {
    const source = resolve(checkout, "packages", folder)
    const target = join(project, "node_modules", manifestOf(source).name)
    copyManifest(source, target)
    await bundlePackage(source, target)
  }
  for (const name of readdirSync(modules)) {
    const isDependency = !name.startsWith(".") && !existsSync(join(project, "node_modules", name))
    if (isDependency) linkPackage(project, name, join(modules, name))
  }
  return join(project, "test/bench/nodes")
}

/** Returns a copy of `nodes` in a project that has installed this checkout's tarballs, and its version of Effect. */
export const installedNodes = (): string => {
  const root = join(import.meta.dirname, "../..")
  const project = makeProject()
  const stdio: StdioOptions = ["ignore", "ignore", "inherit"]
  execFileSync(process.execPath, ["scripts/pack.ts"], { cwd: root, stdio })
  const peers = ["effect", "@effect/platform-node"]
    .map((name) => `${name}@${manifestOf(join(root, "node_modules", name)).version}`)
  const options = ["--no-audit", "--no-fund", "--prefer-offline", "--loglevel=error"]
  execFileSync("npm", ["install", ...options, ...peers, ...globSync(join(root, "dist/*.tgz"))], { cwd: project, stdio })
  return join(project, "test/bench/nodes")
}

/** The CLI of the packages that the programs in `nodes` import. */
export const cliOf = (nodes: string): string => {
  const cli = join(nodes, "../../../node_modules/@effect-raft/cli")
  return join(cli, String(Object.values(manifestOf(cli).bin ?? {})[0]))
}
