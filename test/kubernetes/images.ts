/**
 * Stands in for `docker build`: it repeats the second stage of the example's Dockerfile in a directory. There is no
 * base image, so pods see this machine's `/usr`.
 */
import { execFileSync } from "node:child_process"
import { cpSync, globSync, mkdirSync, writeFileSync } from "node:fs"
import { basename, join } from "node:path"
import { manifestOf } from "../../scripts/packaging/packages.ts"
import { latest, root, unpack, versions } from "../released/Release.ts"
import { currentFile, previousFile } from "./manifests.ts"

const npm = (cwd: string, ...args: ReadonlyArray<string>) =>
  execFileSync("npm", [...args, "--loglevel=error"], { cwd, stdio: ["ignore", "ignore", "inherit"] })

const build = (image: string, dockerfile: string, sources: string, addTarballs: (directory: string) => void) => {
  const app = join(image, "app")
  mkdirSync(join(app, "packages"), { recursive: true })
  addTarballs(join(app, "packages"))
  writeFileSync(join(image, "Dockerfile"), dockerfile)
  writeFileSync(join(app, "package.json"), JSON.stringify({ type: "module" }))
  const dependencies = /npm install (.*) \.\/packages/.exec(dockerfile)?.[1]?.split(" ") ?? []
  const tarballs = globSync("packages/*.tgz", { cwd: app }).map((path) => `./${path}`)
  npm(app, "install", "--no-audit", "--no-fund", "--prefer-offline", ...dependencies, ...tarballs)
  cpSync(sources, join(app, "src"), { recursive: true })
  execFileSync("chmod", ["-R", "a+rX", image])
}

/** Builds `jobs:1` from this checkout. */
export const buildCurrentImage = (images: string): void => {
  execFileSync(process.execPath, ["scripts/pack.ts"], { cwd: root, stdio: ["ignore", "ignore", "inherit"] })
  build(join(images, "jobs:1"), currentFile("Dockerfile"), join(root, "examples/jobs/src"), (directory) => {
    for (const tarball of globSync("dist/*.tgz", { cwd: root })) {
      cpSync(join(root, tarball), join(directory, basename(tarball)))
    }
  })
}

/** Builds `jobs:previous` from the latest release's archived packages, and its example in git. */
export const buildPreviousImage = (images: string): void => {
  const release = unpack(latest)
  const sources = join(images, "released", "src")
  mkdirSync(sources, { recursive: true })
  const input = execFileSync("git", ["archive", `${latest}:examples/jobs/src`], { cwd: root })
  execFileSync("tar", ["-xf", "-", "-C", sources], { input })
  build(join(images, "jobs:previous"), previousFile("Dockerfile"), sources, (directory) => {
    const packages = globSync(["node_modules/effect-raft", "node_modules/@effect-raft/*"], { cwd: release })
    const copies = packages.map((path) => {
      const copy = join(images, "released", path)
      cpSync(join(release, path), copy, { recursive: true })
      // The archive omits the versions.
      writeFileSync(join(copy, "package.json"), JSON.stringify({ ...manifestOf(copy), version: versions[latest] }))
      return copy
    })
    npm(directory, "pack", "--ignore-scripts", ...copies)
  })
}
