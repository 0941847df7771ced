/** Tests the project-specific lint checks. */
import { assert, describe, it } from "@effect/vitest"
import { tidy } from "../tidy.ts"

const violations = (files: Readonly<Record<string, string>>): ReadonlyArray<string> =>
  tidy(new Map(Object.entries(files))).map(({ file, line, message }) => `${file}:${line}: ${message}`)

const log = "packages/raft/src/engine/data/Log.ts"

describe("tidy", () => {
  it("accepts a correct file", () => {
    assert.deepStrictEqual(
      violations({
        [log]: "/** Up to date (§3.6.1). */\nexport const last = (log: ReadonlyArray<number>) => log.at(-1)\n"
      }),
      []
    )
  })

  it("rejects module-level state that has no listed reason", () => {
    const state = ["let a = 0", "export const b = new WeakMap<object, A>()", "const c = Symbol()", "const d = []"]
    const others = ["const e = new Set([1])", "const f: ReadonlyArray<A> = []", "let lastId = 0"]
    const found = violations({ "packages/raft/src/internal/queryKey.ts": [...state, ...others].join("\n") })
    assert.deepStrictEqual(found.map((message) => /its own (\w+)/.exec(message)?.[1]), ["a", "b", "c", "d"])
  })

  it("rejects tuples of unrelated names in sources, but no swap and no spread", () => {
    const rejected = ["const [a, b] = [1, 2]", "const [c, d] = [1, 2] as const", "if (a) [e, f] = [a, b]"]
    const accepted = ["if (a) [e, f] = [f, e]", "const [g, h] = [a, ...all]", "const [i, j] = [a, b].map(twice)"]
    const text = [...rejected, ...accepted].join("\n")
    const found = violations({ "examples/kv/src/a.ts": text, "examples/kv/test/a.test.ts": text })
    assert.deepStrictEqual(
      found.map((each) => each.split(": a tuple pairs")[0]),
      [1, 2, 3].map((line) => `examples/kv/src/a.ts:${line}`)
    )
  })

  it("rejects the index of the Node platform in modules, JSDoc examples and Markdown", () => {
    const from = `from "@effect/platform-node"`
    const found = violations({
      "examples/kv/src/a.ts": `import {\n  NodeRuntime\n} ${from}`,
      "examples/kv/src/b.ts": `/**\n * import { NodeRuntime } ${from}\n */`,
      "examples/kv/src/c.ts":
        `import type { NodePath } ${from}\nimport * as A from "@effect/platform-node/NodeRuntime"`,
      "README.md": `npm install @effect/platform-node\n\nimport * as Platform ${from}`
    })
    assert.deepStrictEqual(
      found.map((each) => each.split(": imports all of")[0]),
      ["examples/kv/src/a.ts:1", "examples/kv/src/b.ts:2", "README.md:3"]
    )
  })

  it("rejects retired words in comments and Markdown, except in code and link targets", () => {
    assert.deepStrictEqual(
      violations({
        [log]:
          "/**\n * Lost for\n * good at the Door, unlike `fate`.\n */\nexport const heir = \"patience\" // outdoors",
        "docs/guide/locks.md": "[A link](./door.md)\n```ts\nconst fate = 1\n```\nEach command counts once."
      }),
      [
        `${log}:3: "Door": write admission check`,
        `${log}:2: "for good": write permanently`,
        "docs/guide/locks.md:5: \"counts once\": write is applied exactly once"
      ]
    )
  })

  it("rejects fourth-level headings in the prose of guide pages", () => {
    const text = "```sh\n#### a comment\n```\n### Shallow\n#### Deep"
    assert.deepStrictEqual(violations({ "docs/guide/sql.md": text, "CHANGELOG.md": text }), [
      "docs/guide/sql.md:5: a guide page has at most three heading levels"
    ])
  })

  it("rejects generic file and folder names", () => {
    assert.deepStrictEqual(
      violations({ "packages/storage/test/helpers.ts": "", "packages/raft/src/Utils/Log.ts": "" }),
      [
        "packages/storage/test/helpers.ts:1: the name helpers is too generic: name it after its contents",
        "packages/raft/src/Utils/Log.ts:1: the name Utils is too generic: name it after its contents"
      ]
    )
  })

  it("rejects impure code in the engine", () => {
    const text = [
      "export const now = () => new Date(0)",
      "export const later = async () => 1",
      "export class Log {}",
      "export const stop = () => { throw new Error() }"
    ]
    assert.deepStrictEqual(violations({ [log]: text.join("\n") }), [
      `${log}:1: Date is not allowed in the engine, which must be pure`,
      `${log}:2: async is not allowed in the engine, which must be pure`,
      `${log}:3: a class is not allowed in the engine, which must be pure`,
      `${log}:4: throw is not allowed in the engine, which must be pure`
    ])
  })

  it("allows the invariants to throw", () => {
    assert.deepStrictEqual(
      violations({
        "packages/raft/src/engine/invariants/Invariants.ts": "export const stop = () => { throw new Error() }"
      }),
      []
    )
  })

  it("rejects the current date, in packages only", () => {
    const text = "export const dates = () => [new Date(), new Date(0)]"
    assert.deepStrictEqual(violations({ "packages/transport/src/Tcp.ts": text, "test/bench/throughput.ts": text }), [
      "packages/transport/src/Tcp.ts:1: uses new Date(): use Effect's Clock"
    ])
  })

  it("rejects casts through unknown, including in tests", () => {
    assert.deepStrictEqual(violations({ "packages/raft/test/a.test.ts": "export const b = a as unknown as string" }), [
      "packages/raft/test/a.test.ts:1: a cast through unknown bypasses the type checker"
    ])
  })

  it("rejects focused tests", () => {
    assert.deepStrictEqual(
      violations({ "test/a.test.ts": "it.effect.only(\"a\", run)\nit.skipIf(slow)(\"b\", run)" }),
      ["test/a.test.ts:1: it.effect.only skips tests"]
    )
  })

  it("rejects comment lines that are too long", () => {
    const words = "word ".repeat(24).trim()
    assert.deepStrictEqual(violations({ "test/a.test.ts": `// ${words}\nexport const text = "// ${words}"\n` }), [
      "test/a.test.ts:1: the comment exceeds 120 columns: run pnpm fix"
    ])
  })

  it("rejects citations of sections that do not exist", () => {
    assert.deepStrictEqual(
      violations({ [log]: "/** Elections (§3.4, §3.6.1, §10.2.1). */\n\n/** Reads (§6.4.2). */" }),
      [`${log}:3: §6.4.2 is not a section of the dissertation`]
    )
  })

  it("rejects a rule that Step does not reference", () => {
    const step = "packages/raft/src/engine/Step.ts"
    const election = "packages/raft/src/engine/rules/election/Election.ts"
    assert.deepStrictEqual(
      violations({ [step]: "import * as Commit from \"./Commit.ts\"", [election]: "" }),
      [`${election}:1: Step.ts does not reference Election`]
    )
  })
})
