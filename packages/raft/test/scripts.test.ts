import * as Script from "@effect-raft/testing/Script"
import { assert, describe, it } from "@effect/vitest"
import { globSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"

const folder = join(import.meta.dirname, "scripts")
const scripts = globSync("**/*.txt", { cwd: folder }).sort()

// With UPDATE=1 the scripts are written anew. Read the diff: it is the change.
describe("the scripts", () => {
  for (const name of scripts) {
    it(`${name.replace(/\.txt$/, "").replaceAll("-", " ")} goes as it is written`, () => {
      const file = join(folder, name)
      const written = readFileSync(file, "utf8")

      const told = Script.run(written)

      if (process.env["UPDATE"] === "1") writeFileSync(file, told)
      else assert.strictEqual(told, written)
      assert.notMatch(told, /^✗/m, "no invariant is broken, whatever the golden says")
    })
  }

  it("do what people write, or say why not", () => {
    const nodesOf = (text: string) => Script.play(text).cluster.nodes.size
    for (const text of ["\uFEFF> node n1", ">node n1", ">\tnode n1", "> node n1\r\n"]) {
      assert.strictEqual(nodesOf(text), 1, JSON.stringify(text))
    }
    const faultIn = (command: string) => Script.run(`> node n1 n2\n> ${command}`).split("\n").at(-1)
    assert.strictEqual(faultIn("cut n1→n9"), "✗ unknown node n9")
    assert.match(faultIn("cut n1") ?? "", /^✗ "n1" is not a link/)
    assert.strictEqual(faultIn("constructor"), "✗ unknown command constructor")
  })

  it("are all found", () => {
    assert.isAtLeast(scripts.length, 50)
  })
})
