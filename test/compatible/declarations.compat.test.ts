/** Tests that users can resolve every module that the declaration files refer to. */
import { assert, it } from "@effect/vitest"
import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { results } from "../released/Release.ts"
import { installCurrent } from "./CurrentPackages.ts"
import { modulesOf } from "./Exports.ts"

it("declarations import only exported modules", () => {
  const current = join(results, "compatible", "declarations")
  installCurrent(current)
  const packages = globSync("node_modules/{effect-raft,@effect-raft/*}", { cwd: current })
  const modules = new Set(packages.flatMap((each) => [...modulesOf(join(current, each)).keys()]))
  const hidden = globSync("node_modules/**/*.d.ts", { cwd: current }).flatMap((file) => {
    const text = readFileSync(join(current, file), "utf8")
    const named = [...text.matchAll(/(?:from |import\()"((?:@effect-raft\/|effect-raft)[^"]*)"/g)].map((
      [, name = ""]
    ) => name)
    return named.filter((name) => !modules.has(name)).map((name) => `${file} imports ${name}`)
  })
  // TypeScript inlines the inferred type of an exported constant unless the source annotates it.
  assert.strictEqual([...new Set(hidden)].join("\n"), "")
})
