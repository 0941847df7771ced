/** Tests comment wrapping. */
import { assert, describe, it } from "@effect/vitest"
import * as Wrap from "../wrap.ts"
import { parse } from "./syntax.ts"

const wrapped = (text: string): string => Wrap.wrap(parse("a.ts", text))
const words = (count: number): string => Array.from({ length: count }, () => "word").join(" ")

describe("wrapped comments", () => {
  it("flow into the paragraph's next line after column 120", () => {
    const text = `/**\n * ${words(24)}\n * and more.\n *\n * Another paragraph.\n */\n`

    assert.deepStrictEqual(Wrap.longLines(parse("a.ts", text)), [2])
    assert.strictEqual(wrapped(text), `/**\n * ${words(23)}\n * word and more.\n *\n * Another paragraph.\n */\n`)
    assert.strictEqual(wrapped(`  // ${words(24)}\n  // more\n`), `  // ${words(23)}\n  // word more\n`)
  })

  it("become multi-line if they were single-line", () => {
    assert.strictEqual(wrapped(`  /** ${words(24)} */\n`), `  /**\n   * ${words(23)}\n   * word\n   */\n`)
  })

  it("keep the indentation of lists, and do not break inline code", () => {
    const text = `// - ${words(22)} \`some code\`\n//   more\n// - ${words(2)}\n`

    assert.strictEqual(wrapped(text), `// - ${words(22)}\n//   \`some code\` more\n// - ${words(2)}\n`)
  })

  it("do not change if they are short, a table or code", () => {
    for (const text of [`// ${words(22)}\n// word\n`, `// | ${words(24)} |\n`, `/**\n *     ${words(24)}\n */\n`]) {
      assert.strictEqual(wrapped(text), text)
    }
  })

  it("are not changed inside strings", () => {
    const text = `const text = "// ${words(24)}"\n`

    assert.strictEqual(wrapped(text), text)
  })
})
