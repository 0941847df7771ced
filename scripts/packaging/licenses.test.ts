/** Tests the licenses that accompany a bundle. */
import { afterAll, assert, it } from "@effect/vitest"
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { licensesOf } from "./licenses.ts"

const root = mkdtempSync(join(tmpdir(), "licenses-"))
afterAll(() => rmSync(root, { recursive: true, force: true }))

/** Installs a package below `parent`, and returns its folder. */
const install = (parent: string, name: string, files: Readonly<Record<string, string>>): string => {
  const folder = join(parent, "node_modules", name)
  mkdirSync(folder, { recursive: true })
  const all = { "package.json": JSON.stringify({ name, version: "1.0.0" }), ...files }
  for (const [file, text] of Object.entries(all)) writeFileSync(join(folder, file), text)
  return folder
}

it("has each package's license files, and the notices of only those modules that the bundle contains", () => {
  const outer = install(root, "@scope/outer", {
    "LICENSE.md": "The outer license",
    "THIRD_PARTY_NOTICES.md": "The outer notices",
    "used.js": "/** A parser. */\n/* Copyright Used */\nexport {}",
    "unused.js": "/* Copyright Unused */"
  })
  const inner = install(outer, "inner", { license: "The inner license", "index.js": "" })
  const modules = [join(inner, "index.js"), join(outer, "used.js"), join(root, "src/own.ts"), `\0${outer}/virtual.js`]
  assert.deepStrictEqual(licensesOf(modules).trim().split("\n\n").slice(1), [
    "==== @scope/outer 1.0.0 ====",
    "The outer license",
    "The outer notices",
    "/* Copyright Used */",
    "==== inner 1.0.0 ====",
    "The inner license"
  ])
})

it("fails for a package without a license file", () => {
  const folder = install(root, "bare", { NOTICE: "A notice", "index.js": "" })
  assert.throws(() => licensesOf([join(folder, "index.js")]), "bare has no license file")
})

it("has the license of jsonc-parser, which get-tsconfig contains without a notice", () => {
  const folder = install(root, "get-tsconfig", { LICENSE: "Its own license", "index.js": "" })
  assert.match(licensesOf([join(folder, "index.js")]), /Its own license.*jsonc-parser.*Copyright \(c\) Microsoft/s)
})
