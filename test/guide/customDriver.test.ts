/** Runs the program of `docs/guide/custom-driver.md` under faults, unchanged and with single rules broken. */
import { assert, describe, it, vi } from "@effect/vitest"
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import * as Seeds from "../fixtures/Seeds.ts"
import { type DriverClass, DriverCluster } from "./DriverCluster.ts"

const page = readFileSync(new URL("../../docs/guide/custom-driver.md", import.meta.url), "utf8")
const [, program = ""] = /^```ts\n(.*?)^```$/ms.exec(page) ?? []

/** Loads a program from a folder inside the project, so that its imports resolve to the workspace packages. */
const load = async (source: string): Promise<DriverClass> => {
  const results = fileURLToPath(new URL("../../results/", import.meta.url))
  mkdirSync(results, { recursive: true })
  const folder = mkdtempSync(join(results, "driver-"))
  const log = vi.spyOn(console, "log").mockImplementation(() => {})
  try {
    writeFileSync(join(folder, "driver.ts"), source)
    return (await import(join(folder, "driver.ts"))).Driver
  } finally {
    log.mockRestore()
    rmSync(folder, { recursive: true })
  }
}

/** Every run of every node must have applied a prefix of the same commands, and the last runs all of them. */
const assertAgreement = ({ histories, running }: DriverCluster): void => {
  const longest = histories.reduce((left, right) => right.length > left.length ? right : left)
  for (const history of histories) {
    assert.isUndefined(history.find((entry, i) => entry !== longest[i]), "the members applied different commands")
  }
  assert.deepStrictEqual([...running.values()].map(({ applied }) => applied.length), Array(3).fill(longest.length))
  assert.isAbove(longest.length, 100)
  const commands = longest.map((entry) => entry.split(": ")[1])
  assert.strictEqual(new Set(commands).size, commands.length, "a command was applied twice")
}

describe("the driver in the guide", () => {
  it("applies the same commands on all members despite network faults, leader changes and crashes", async () => {
    const Driver = await load(program)
    const clusters = Seeds.several(20, 100, 5).map((seed) => {
      const cluster = new DriverCluster(Driver, seed)
      assert.doesNotThrow(() => assertAgreement(cluster.run()), undefined, undefined, `seed ${seed}`)
      return cluster
    })
    const occurred = clusters.flatMap(({ counts }) => Object.entries(counts).filter(([, count]) => count > 0))
    assert.sameMembers([...new Set(occurred.map(([name]) => name))], Object.keys(clusters[0]?.counts ?? {}))
    assert.isTrue(clusters.some(({ leaders }) => leaders.size === 3))
  })

  it.each([
    ["appends a received batch from its start", "append.from - (batch.first ?? append.from)", "0"],
    ["ignores a truncation", "this.#log.length = write.truncateAfter", "void 0"],
    ["sends a message before its write is durable", "after <= this.#durable", "true"],
    ["restarts without its stored state", "recover(disk)", "recover([])"]
  ])("diverges if it %s", async (_mistake, right, wrong) => {
    assert.include(program, right)
    const Driver = await load(program.replace(right, wrong))
    assert.throws(() => {
      for (let seed = 1; seed <= 10; seed++) assertAgreement(new DriverCluster(Driver, seed).run())
    }, /applied different commands/)
  })
})
