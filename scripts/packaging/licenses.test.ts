/** Tests the licenses that accompany a bundle. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { temporaryDirectory } from "../../test/fixtures/temporaryDirectory.ts"
import { licensesOf } from "./licenses.ts"

/** Installs a package below `parent`, and returns its folder. */
const install = (parent: string, name: string, files: Readonly<Record<string, string>>): string => {
  const folder = join(parent, "node_modules", name)
  mkdirSync(folder, { recursive: true })
  const all = { "package.json": JSON.stringify({ name, version: "1.0.0" }), ...files }
  for (const [file, text] of Object.entries(all)) writeFileSync(join(folder, file), text)
  return folder
}

it.effect("has each package's license files, and the notices of only those modules that the bundle contains", () =>
  Effect.map(temporaryDirectory, (root) => {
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
  }))

it.effect("fails for a package without a license file", () =>
  Effect.map(temporaryDirectory, (root) => {
    const folder = install(root, "bare", { NOTICE: "A notice", "index.js": "" })
    assert.throws(() => licensesOf([join(folder, "index.js")]), "bare has no license file")
  }))

it.effect("has the license of jsonc-parser, which get-tsconfig contains without a notice", () =>
  Effect.map(temporaryDirectory, (root) => {
    const folder = install(root, "get-tsconfig", { LICENSE: "Its own license", "index.js": "" })
    assert.match(licensesOf([join(folder, "index.js")]), /Its own license.*jsonc-parser.*Copyright \(c\) Microsoft/s)
  }))
