/** Runs a bundle of `assumptionProbe.ts` in which Effect's private details are changed. */
import { assert, beforeAll, describe, it } from "@effect/vitest"
import { execFileSync, spawnSync } from "node:child_process"
import { join } from "node:path"
import { minifySync } from "vite"
import { bundle } from "../../../../../test/fixtures/bundle.ts"

type Edit = readonly [module: string, pattern: string | RegExp, replacement: string]

let code = ""

const run = (program: string) =>
  JSON.parse(execFileSync(process.execPath, ["--input-type=module"], { input: program, encoding: "utf8" }))

/** Edits the modules of Effect whose paths start with `module`. The bundler marks the start of each module. */
const edited = ([module, pattern, replacement]: Edit): string => {
  const program = code.split(/(?=^\/\/ \S+\.[jt]s$)/m).map((part) =>
    part.slice(0, part.indexOf("\n")).includes(`/effect/dist/${module}`) ? part.replaceAll(pattern, replacement) : part
  ).join("")
  assert.isTrue(program !== code, `${module} no longer contains ${pattern}`)
  return program
}

/** What 0.10.0 computes. */
const expected = {
  rejected: [
    "TypeError: test/Probe.Change returned a state that cannot be stored in a snapshot: growing: list.1: undefined " +
    "would be restored as 0, because the class's constructor changes it"
  ],
  form: "content2-3026745654",
  hash: "70ba66900c3bfbc191feae782ff1b05c30323261",
  snapshot: "6064a7259908854b4f31d188773bd763cb143715",
  shown: "<redacted>"
}

beforeAll(async () => {
  const input = join(import.meta.dirname, "../../fixtures/assumptionProbe.ts")
  const [chunk] = await bundle({
    build: { ssr: true, rolldownOptions: { input, output: { codeSplitting: false } } },
    ssr: { noExternal: true }
  })
  code = chunk?.code ?? assert.fail()
})

it("every assumption holds in a minified bundle", () => {
  assert.deepStrictEqual(run(minifySync("probe.mjs", code).code), { ...expected, warnings: [] })
})

it("the required assumptions hold in a process that has frozen Object.prototype", () => {
  const program = `
    const { checkDependencies } = require("../../../src/internal/hosting/dependencyCheck.ts")
    const { Effect, Schema } = require("effect")
    Object.freeze(Object.prototype)
    Effect.runSync(checkDependencies([Schema.Int.ast]))`
  const { status, stderr } = spawnSync(process.execPath, ["-e", program], { cwd: import.meta.dirname })
  assert.strictEqual(status, 0, `${stderr}`)
})

describe("a node computes the same state", () => {
  const tree = "the fields of HashMap or HashSet"
  const classes = "the classes that Schema.Class generates"

  it.each<[change: string, warning: string | undefined, edit: Edit]>([
    ["renames the children of a tree node", tree, ["internal/hashMap", /\bchildren\b/g, "kids"]],
    ["renames the entries with equal hashes", tree, [
      "internal/hashMap",
      /(?<=\w\.)entries\b|entries(?= = \[)/g,
      "pairs"
    ]],
    ["renames the map in a HashSet", tree, ["internal/hashSet", ".keyMap", ".members"]],
    ["caches the schema on each class", classes, [
      "",
      /(?<=static get ast\(\) \{\s+)return (.*);/g,
      `const ast = $1; Object.defineProperty(this, "ast", { value: ast }); return ast;`
    ]],
    ["renames the method that creates a parser", "the parser of Schema.suspend", ["", /\bgetParser\b/g, "parserOf"]],
    ["changes the toJSON of its values", undefined, ["", /_id: "(BigDecimal|Duration|TimeZone)"/g, "type: \"$1\""]],
    ["adds a field to every Some", undefined, ["internal/option", "this.value = value;", "$& this.self = this;"]]
  ])("if Effect %s", (_, warning, edit) => {
    const { warnings, ...outcome } = run(edited(edit))

    assert.deepStrictEqual(outcome, expected)
    assert.deepStrictEqual(
      warnings.map((line: string) => /^this version of "effect" has changed (.*?), so /.exec(line)?.[1]),
      warning === undefined ? [] : [warning]
    )
  })
})

describe("a node refuses to start", () => {
  it.each<[change: string, detail: string, edit: Edit]>([
    ["renames its schema IDs", "the IDs of its built-in schemas", ["", /"effect\/schema\/(?=[A-Z])/g, "\"effect/"]],
    ["renames only the ID of Redacted", "the IDs of its built-in schemas", ["", "schema/Redacted\"", "Secret\""]],
    ["renames the annotation of classes", "the schema of a Schema.Class", ["", "\"~constructor\"", "\"~class\""]],
    ["renames the mark of JSON strings", "how it marks Schema.fromJsonString", ["", "Schema/content", "Schema/media"]],
    ["caches a derived schema in a field", "how a schema can be copied", [
      "internal/schema/toCodec",
      "(toCodecJsonAST(schema.ast)",
      "(schema.ast.json ??= toCodecJsonAST(schema.ast)"
    ]],
    ["encodes dates without milliseconds", "the JSON of dates", [
      "",
      ".toISOString()",
      ".toISOString().slice(0, 19)"
    ]],
    ["makes None a plain object", "the prototypes of its values", [
      "internal/option",
      "Object.create(NoneProto)",
      "({ ...CommonProto, ...NoneProto })"
    ]],
    ["renames the type ID of a Graph", "the fields of a Graph", ["", "\"~effect/Graph\"", "\"~effect/data/Graph\""]]
  ])("if Effect %s", (_, detail, edit) => {
    assert.strictEqual(
      run(edited(edit)).refusal,
      `UnsupportedDependency: this version of "effect" has changed ${detail}, so this node could diverge from the ` +
        `other members, and does not start. Upgrade effect-raft, or use a tested version of "effect": 4.1.0 to 4.2.3`
    )
  })
})
