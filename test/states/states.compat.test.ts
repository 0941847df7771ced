/**
 * Property test over generated schemas and values. It uses separate processes, because Effect's hashes and V8's caches
 * are shared within one. `RELEASE=0f91b06` runs it on the packages of that release, where it fails.
 */
import { assert, it } from "@effect/vitest"
import { execFile } from "node:child_process"
import { join } from "node:path"
import { promisify } from "node:util"
import * as Seeds from "../fixtures/Seeds.ts"
import { copyPrograms } from "../released/Release.ts"
import type { Step } from "./Replica.ts"

const release = process.env["RELEASE"]
const files = ["Generated.ts", "Replica.ts"].map((name) => join(import.meta.dirname, name))
const program = join(release === undefined ? import.meta.dirname : copyPrograms(release, files), "Replica.ts")

const schemas = Seeds.amount(120, 600, 50)

const replica = async (seed: number, interval: number, switches = 0): Promise<ReadonlyArray<ReadonlyArray<Step>>> => {
  const args = [program, ...[seed, schemas, interval, switches].map(String)]
  return JSON.parse((await promisify(execFile)(process.execPath, args, { maxBuffer: 2 ** 28 })).stdout)
}

it.each(Seeds.several(1, 5))(
  "processes reach the same states and hashes with and without snapshots, and other states hash differently, seed %i",
  async (seed) => {
    const [live, ...restarted] = await Promise.all([replica(seed, 0), replica(seed, 1), replica(seed, 3)])
    for (const [round, steps] of live.entries()) {
      for (const other of restarted) assert.deepStrictEqual(other[round], steps, `schema ${round}`)
      const byHash = new Map(steps.map(({ hash, observed }) => [hash, observed]))
      const byState = new Map(steps.map(({ hash, observed }) => [observed, hash]))
      for (const { hash, observed } of steps) {
        assert.strictEqual(byHash.get(hash), observed, `schema ${round}: two states have one hash`)
        assert.strictEqual(byState.get(observed), hash, `schema ${round}: ${observed} has two hashes`)
      }
    }
    const share = live.flat().filter(({ isKept }) => isKept).length / live.flat().length
    assert.isTrue(share > 0.8 && share < 1, `${share} of the commands succeeded`)
  }
)

it.each(Seeds.several(1, 5))(
  "processes agree with and without snapshots while normalization is enabled and disabled, seed %i",
  async (seed) => {
    const [live, ...restarted] = await Promise.all([replica(seed, 0, 1), replica(seed, 1, 1), replica(seed, 3, 1)])
    for (const [round, steps] of live.entries()) {
      for (const other of restarted) assert.deepStrictEqual(other[round], steps, `schema ${round}`)
    }
  }
)
