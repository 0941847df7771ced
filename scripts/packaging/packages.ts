/** Assembles the packages in their published form. */
import { spawnSync } from "node:child_process"
import { cpSync, existsSync, globSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"

/** The package folders in dependency order. */
export const folders = ["raft", "storage", "transport", "node", "stores", "sql", "cli", "testing"]

interface Manifest {
  readonly name: string
  readonly version: string
  readonly exports?: object
  readonly imports?: object
  readonly bin?: object
  readonly [field: string]: unknown
}

export const manifestOf = (directory: string): Manifest =>
  JSON.parse(readFileSync(join(directory, "package.json"), "utf8"))

/** Makes `name` resolve to the package in `target`, for the files in `directory`. */
export const linkPackage = (directory: string, name: string, target: string): void => {
  const link = join(directory, "node_modules", name)
  mkdirSync(dirname(link), { recursive: true })
  rmSync(link, { recursive: true, force: true })
  symlinkSync(target, link, "junction")
}

/** The root's `drizzle-orm` is the release candidate, which the programs of earlier releases import. */
export const linkStableDrizzle = (directory: string): void =>
  linkPackage(directory, "drizzle-orm", join(import.meta.dirname, "../../node_modules/drizzle-orm-stable"))

/** Replaces the paths of sources with the paths of their build output. */
const toBuild = (paths: object): object =>
  JSON.parse(JSON.stringify(paths).replace(/"\.\/src\/([^"]+)\.ts"/g, "\"./dist/$1.js\""))

/** Converts a manifest to its published form, which exports the build and has version ranges for `workspace:^`. */
const published = (manifest: Manifest): Manifest => {
  const changed = {
    ...manifest,
    exports: manifest.exports && toBuild(manifest.exports),
    // The workspace has two versions of Drizzle, so it installs one under an alias. An application has only one.
    imports: manifest.imports &&
      JSON.parse(JSON.stringify(manifest.imports).replaceAll("drizzle-orm-rc/", "drizzle-orm/")),
    bin: manifest.bin && toBuild(manifest.bin),
    // The copy contains only these folders. With longer patterns, npm takes minutes to match the files.
    files: ["src", "dist", "bundle", "manual"],
    devDependencies: undefined,
    publishConfig: { access: "public", provenance: true }
  }
  return JSON.parse(JSON.stringify(changed).replaceAll("\"workspace:^\"", `"^${manifest.version}"`))
}

/** The version that nodes report. It includes the commit, because all builds between two releases have one number. */
export const buildVersion = (source: string): string => {
  const { status, stdout } = spawnSync("git", ["rev-parse", "--short=7", "HEAD"], { cwd: source, encoding: "utf8" })
  const { version } = manifestOf(source)
  return status === 0 ? `${version}+${stdout.trim()}` : version
}

const appendCommit = (source: string, target: string): void => {
  const file = join(target, "dist/internal/observability/status/version.js")
  if (!existsSync(file)) return
  writeFileSync(file, readFileSync(file, "utf8").replace(manifestOf(source).version, buildVersion(source)))
}

/** Writes the published form of the manifest in `source` to `target`. */
export const copyManifest = (source: string, target: string): void => {
  mkdirSync(target, { recursive: true })
  writeFileSync(join(target, "package.json"), `${JSON.stringify(published(manifestOf(source)), undefined, 2)}\n`)
}

/** Copies a built package to `target`, omitting build output whose source was deleted. */
export const copyPackage = (source: string, target: string): void => {
  rmSync(target, { recursive: true, force: true })
  for (const file of globSync("**/*.ts", { cwd: join(source, "src") })) {
    cpSync(join(source, "src", file), join(target, "src", file))
    for (const extension of [".js", ".js.map", ".d.ts", ".d.ts.map"]) {
      const built = join("dist", file.replace(/\.ts$/, extension))
      if (existsSync(join(source, built))) cpSync(join(source, built), join(target, built))
    }
  }
  const license = join(source, "../../LICENSE")
  if (existsSync(license)) cpSync(license, join(target, "LICENSE"))
  appendCommit(source, target)
  copyManifest(source, target)
}
