/**
 * Creates a temporary copy of the project for `pnpm mutate` to modify. Installed dependencies are symlinked.
 *
 * Links between workspace packages are relative, so they resolve within the copy.
 */
import {
  chmodSync,
  cpSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  statSync,
  symlinkSync
} from "node:fs"
import { tmpdir } from "node:os"
import { basename, join } from "node:path"

const copied = ["package.json", "tsconfig.base.json", "tsconfig.json", "vitest.config.ts"]
const trees = ["docs", "examples", "packages", "scripts", "test"]
const leftOut = ["dist", "results", ".data", ".tsbuildinfo"]

/** Copies the project at `root` and returns the copy's folder, which is removed when the process exits. */
export const make = (root: string): string => {
  const scratch = mkdtempSync(join(tmpdir(), "effect-raft-"))
  process.once("exit", () => rmSync(scratch, { recursive: true, force: true }))
  // Some tests start processes as another user, who must be able to read the sources.
  chmodSync(scratch, statSync(root).mode)
  for (const name of copied) cpSync(join(root, name), join(scratch, name))
  for (const name of trees) {
    cpSync(join(root, name), join(scratch, name), {
      recursive: true,
      verbatimSymlinks: true,
      filter: (path) => !leftOut.includes(basename(path))
    })
  }
  linkInstalled(join(root, "node_modules"), join(scratch, "node_modules"))
  return scratch
}

/** Symlinks pnpm's package store, and copies the links that point into it. */
const linkInstalled = (from: string, to: string): void => {
  mkdirSync(to)
  symlinkSync(join(from, ".pnpm"), join(to, ".pnpm"))
  for (const name of readdirSync(from)) {
    const isLink = lstatSync(join(from, name)).isSymbolicLink()
    if (name === ".bin" || name.startsWith("@") || isLink) {
      cpSync(join(from, name), join(to, name), { recursive: true, verbatimSymlinks: true })
    }
  }
}
