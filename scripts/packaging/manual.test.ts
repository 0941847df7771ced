/** Tests the links of the pages that the packages ship. */
import { assert, it } from "@effect/vitest"
import { readFileSync } from "node:fs"
import { dirname, join } from "node:path/posix"
import { fileURLToPath } from "node:url"
import { manualOf } from "./manual.ts"
import { folders } from "./packages.ts"

const root = fileURLToPath(new URL("../..", import.meta.url))
const code = /```.*?```|`[^`]*`/gs
const original = (file: string) => readFileSync(join(root, file), "utf8")
const withoutPaths = (text: string) => text.replace(/\]\((?!https:)[^)#]*/g, "](")

it.each(folders)("every link in the pages of %s leads to a file of the package", (folder) => {
  const files = manualOf(root, `packages/${folder}`)
  const dead = [...files].filter(([page]) => page.endsWith(".md")).flatMap(([page, text]) =>
    [...text.toString().replace(code, "").matchAll(/(?:\]\(|^\[.*\]: )(?!https?:)([^)#\s]+)/gm)]
      .filter(([, href = ""]) => !files.has(join(dirname(page), href)))
      .map(([, href]) => `${page}: ${href}`)
  )
  assert.deepStrictEqual(dead, [])
})

it.each(folders)("the README of %s keeps its text, links and anchors", (folder) => {
  const shipped = String(manualOf(root, `packages/${folder}`).get("README.md"))
  assert.strictEqual(withoutPaths(shipped), withoutPaths(original(`packages/${folder}/README.md`)))
})

it("the manual has the guide with its code, and not the internals", () => {
  const files = manualOf(root, "packages/raft")
  const page = "docs/guide/services.md"
  assert.deepStrictEqual(String(files.get(`manual/${page}`)).match(code), original(page).match(code))
  assert.deepStrictEqual([...files.keys()].filter((file) => file.includes("docs/internals")), [])
})
