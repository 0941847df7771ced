import * as Script from "@effect-raft/testing/Script"
import { assert, describe, it } from "@effect/vitest"
import { globSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"

const folder = join(import.meta.dirname, "scripts")
const scripts = globSync("**/*.txt", { cwd: folder }).sort()

// UPDATE=1 rewrites the scripts with the actual output. Review the diff.
describe("the golden scripts", () => {
  for (const name of scripts) {
    it(`${name.replace(/\.txt$/, "").replaceAll("-", " ")} matches its recorded output`, () => {
      const file = join(folder, name)
      const expected = readFileSync(file, "utf8")

      const actual = Script.run(expected)

      if (process.env["UPDATE"] === "1") writeFileSync(file, actual)
      else assert.strictEqual(actual, expected)
      assert.notMatch(actual, /^✗/m, "no invariant is violated, regardless of the recorded output")
    })
  }

  it("tolerate whitespace variations, and report invalid commands", () => {
    const nodesOf = (text: string) => Script.play(text).cluster.nodes.size
    for (const text of ["\uFEFF> node n1", ">node n1", ">\tnode n1", "> node n1\r\n"]) {
      assert.strictEqual(nodesOf(text), 1, JSON.stringify(text))
    }
    const errorOf = (command: string) => Script.run(`> node n1 n2\n> ${command}`).split("\n").at(-1)
    assert.strictEqual(errorOf("cut n1→n9"), "✗ unknown node n9")
    assert.match(errorOf("cut n1") ?? "", /^✗ "n1" is not a link/)
    assert.strictEqual(errorOf("constructor"), "✗ unknown command constructor")
  })

  it("are all found", () => {
    assert.isAtLeast(scripts.length, 50)
  })
})
