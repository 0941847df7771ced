import { assert, it } from "@effect/vitest"
import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"
import * as Evidence from "./evidence.ts"
import * as Findings from "./findings.ts"
import { mutants } from "./mutants/all.ts"
import { makeBench } from "./mutants/bench.ts"
import { examine, layersFor } from "./mutate.ts"

const root = join(import.meta.dirname, "..")

/** A mutant of the engine and one of the storage, with the fastest layer that notices it. */
const sample = [
  ["older-term-commits-by-counting", "scripts"],
  ["block-checksum-is-not-compared", "damage"]
] as const

it("a missing rule is noticed, and the file is restored afterwards", async () => {
  const bench = makeBench(root)
  // Other runs check that these pass without a mutant.
  for (const file of globSync("packages/*/test/**/*.test.ts", { cwd: bench.root })) bench.sound.add(file)
  for (const [name, layer] of sample) {
    const mutant = mutants.find((each) => each.name === name) ?? assert.fail(name)
    const before = readFileSync(join(bench.root, mutant.file), "utf8")

    const row = await examine(bench, mutant, layersFor(mutant, [layer]), false)

    assert.deepStrictEqual(Findings.caughtBy(row).map(([by]) => by), [layer], name)
    assert.strictEqual(readFileSync(join(bench.root, mutant.file), "utf8"), before)
  }
})

const filesOf = (name: string, file: string): ReadonlyArray<string> =>
  Evidence.filesOf(root, Evidence.layers.find((layer) => layer.name === name) ?? assert.fail(name), { file })

it("a test that is named after a module of the engine does not count for it", () => {
  const rules = "packages/raft/src/engine/rules"
  assert.include(
    filesOf("rules", `${rules}/reads/ReadIndex.ts`),
    "packages/raft/test/engine/leadershipTransfer.test.ts"
  )
  assert.notInclude(
    filesOf("rules", `${rules}/election/LeadershipTransfer.ts`),
    "packages/raft/test/engine/leadershipTransfer.test.ts"
  )
})

it("tests that import a module or are named after it count first", () => {
  const module = "packages/raft/src/internal/commands/forwarding/forwardReceiver.ts"
  assert.includeMembers(
    [...filesOf("near", module)],
    ["packages/raft/test/forwardReceiver.test.ts", "packages/raft/test/forwardSender.test.ts"]
  )
  assert.notInclude(filesOf("near", module), "packages/raft/test/commandRouter.test.ts")
  assert.include(
    filesOf("near", module.replace("forwardReceiver", "commandRouter")),
    "packages/raft/test/commandRouter.test.ts"
  )
})

it("the tests of the stores, the database and the command count for all their sources", () => {
  const [mutant = assert.fail()] = mutants
  const layersOf = (file: string) => layersFor({ ...mutant, file }).map(({ name }) => name)
  assert.include(layersOf("packages/stores/src/internal/cluster/service/writeHandlers.ts"), "stores")
  assert.include(layersOf("packages/sql/src/internal/database/executor.ts"), "databases")
  assert.include(layersOf("packages/cli/src/internal/terminal/table.ts"), "commands")
})
