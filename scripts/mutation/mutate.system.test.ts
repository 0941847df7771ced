/** Tests how named mutants are run, and which tests are selected for them. */
import { assert, it } from "@effect/vitest"
import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { ifComplete } from "../../test/fixtures/completeRun.ts"
import { mutants } from "../mutants/all.ts"
import { makeBench } from "../mutants/bench.ts"
import { examine, layersFor } from "../mutate.ts"
import * as Evidence from "./evidence.ts"
import * as Findings from "./findings.ts"

const root = join(import.meta.dirname, "../..")

/** An engine mutant and a storage mutant, each with the layer and the test that kill it. */
const sample = [
  ["older-term-commits-by-counting", "scripts", "packages/raft/test/scripts.test.ts"],
  ...ifComplete(["block-checksum-is-not-compared", "damage", "packages/storage/test/internal/wal/segment.test.ts"])
] as const

it("a mutant is killed, and its file is restored afterwards", async () => {
  const bench = makeBench(root)
  // The rest of the suite checks that these tests pass without a mutant.
  for (const file of globSync("packages/*/test/**/*.test.ts", { cwd: bench.root })) bench.passing.add(file)
  for (const [name, layer, test] of sample) {
    const mutant = mutants.find((each) => each.name === name) ?? assert.fail(name)
    const before = readFileSync(join(bench.root, mutant.file), "utf8")

    const layers = layersFor(mutant, [layer]).map((each) => ({ ...each, files: [test] }))
    const row = await examine(bench, mutant, layers, false)

    assert.deepStrictEqual(Findings.killedBy(row).map(([by]) => by), [layer], name)
    assert.strictEqual(readFileSync(join(bench.root, mutant.file), "utf8"), before)
  }
})

const filesOf = (name: string, file: string): ReadonlyArray<string> =>
  Evidence.filesOf(root, Evidence.layers.find((layer) => layer.name === name) ?? assert.fail(name), { file })

it("a test named after an engine module is excluded for that module's mutants", () => {
  const rules = "packages/raft/src/engine/rules"
  assert.include(
    filesOf("rules", `${rules}/reads/ReadIndex.ts`),
    "packages/raft/test/engine/rules/election/LeadershipTransfer.test.ts"
  )
  assert.notInclude(
    filesOf("rules", `${rules}/election/LeadershipTransfer.ts`),
    "packages/raft/test/engine/rules/election/LeadershipTransfer.test.ts"
  )
})

it("tests that import a module or are named after it run first", () => {
  const module = "packages/raft/src/internal/commands/forwarding/forwardReceiver.ts"
  assert.includeMembers(
    [...filesOf("near", module)],
    [
      "packages/raft/test/internal/commands/forwarding/forwardReceiver.search.test.ts",
      "packages/raft/test/internal/commands/forwarding/forwardSender.search.test.ts"
    ]
  )
  assert.notInclude(filesOf("near", module), "packages/raft/test/internal/commands/commandRouter.test.ts")
  assert.include(
    filesOf("near", module.replace("forwardReceiver", "commandRouter")),
    "packages/raft/test/internal/commands/commandRouter.test.ts"
  )
})

it("the test that a mutant names runs first, wherever it is", () => {
  const near = Evidence.layers.find(({ isNear }) => isNear) ?? assert.fail()
  for (const { file, test } of mutants.filter(({ test }) => test?.startsWith("test/"))) {
    assert.include(Evidence.filesOf(root, near, { file, test: test! }), test)
  }
})

it("the tests of the stores, SQL and CLI packages apply to all of their sources", () => {
  const [mutant = assert.fail()] = mutants
  const layersOf = (file: string) => layersFor({ ...mutant, file }).map(({ name }) => name)
  assert.include(layersOf("packages/stores/src/internal/cluster/service/writeHandlers.ts"), "stores")
  assert.include(layersOf("packages/sql/src/internal/sqlite/database/executor.ts"), "databases")
  assert.include(layersOf("packages/cli/src/internal/terminal/table.ts"), "commands")
})
