/**
 * Removes one rule from the program at a time, and looks for a test that fails.
 *
 *     pnpm mutate FILE…            every piece of these sources that a program can remove, one at a time
 *     pnpm mutate --changed [BASE] the pieces that differ from a commit, or from where this branch began
 *     pnpm mutate [name…]          the mutants that are written by hand, or those with these names
 *       --all                      runs the other layers of tests too after one has failed
 *       --layers walks,model       runs only these layers
 *       --new                      runs only mutants that have not been run, or have changed since
 *       --minutes 10               begins no further mutant after this time
 *       --json file                keeps the results here. The default is docs/internals/scoreboard/mutants.json,
 *                                  from which docs/internals/mutants.md is printed
 *       --print                    runs nothing, and also prints the page to standard output
 *
 * Everything happens in copies of the project. The result of a mutant stays until it is run again.
 */
import { existsSync, writeFileSync } from "node:fs"
import { join, relative, resolve, sep } from "node:path"
import { fileURLToPath } from "node:url"
import { parseArgs } from "node:util"
import * as Evidence from "./evidence.ts"
import * as Findings from "./findings.ts"
import { mutants } from "./mutants/all.ts"
import { type Bench, makeBench, tryWith } from "./mutants/bench.ts"
import { changedLines } from "./mutants/changed.ts"
import { applyTo, areaOf, type Mutant } from "./mutants/Mutant.ts"
import type { Removal } from "./mutants/removals.ts"
import { search } from "./mutants/search.ts"

const root = fileURLToPath(new URL("../", import.meta.url))
const kept = join(root, "docs/internals/scoreboard/mutants.json")
const printed = join(root, "docs/internals/mutants.md")

const timed = async <A>(run: () => Promise<A>): Promise<readonly [A, seconds: number]> => {
  const start = performance.now()
  const result = await run()
  return [result, Math.ceil((performance.now() - start) / 1000)]
}

/** Runs the layers on a copy with one mutant. */
export const examine = async (
  bench: Bench,
  mutant: Mutant,
  layers: ReadonlyArray<Evidence.Layer>,
  isThorough: boolean
): Promise<Findings.Row> => {
  const findings: Record<string, Findings.Finding> = {}
  for (const layer of layers) {
    const files = Evidence.filesOf(bench.root, layer, mutant)
    if (files.length === 0) continue
    const { limit = 240 } = layer
    const change = { file: mutant.file, change: (text: string) => applyTo(text, mutant) }
    const [failure, seconds] = await timed(() => tryWith(bench, change, files, limit))
    findings[layer.name] = { test: failure?.test ?? null, seconds }
    if (failure !== undefined && !isThorough) break
  }
  return { name: mutant.name, digest: Findings.digestOf(mutant), findings }
}

/** The layers for the part of the program that the mutant changes. `wanted` names some of them. */
export const layersFor = ({ file }: Mutant, wanted?: ReadonlyArray<string>): ReadonlyArray<Evidence.Layer> =>
  Evidence.layers.filter(({ areas, name }) => areas.includes(areaOf(file)) && (wanted?.includes(name) ?? true))

interface Choice {
  readonly names: ReadonlyArray<string>
  readonly new: boolean
}

const chosen = (known: Findings.Findings, { names, new: onlyNew }: Choice): ReadonlyArray<Mutant> => {
  const unknown = names.find((name) => !mutants.some((mutant) => mutant.name === name))
  if (unknown !== undefined) throw new Error(`there is no mutant ${unknown}`)
  return mutants.filter(({ name }) => {
    const row = known.mutants.find((each) => each.name === name)
    if (onlyNew && row !== undefined) return false
    return names.length === 0 || names.includes(name)
  })
}

/** Runs one mutant and says what came of it. Its result is undefined if the tests fail without it too. */
const report = async (
  bench: Bench,
  mutant: Mutant,
  layers: ReadonlyArray<Evidence.Layer>,
  isThorough: boolean
): Promise<Findings.Row | undefined> => {
  try {
    const row = await examine(bench, mutant, layers, isThorough)
    const caught = Findings.caughtBy(row)
    const by = caught.map(([layer, { test }]) => `${layer} (${test})`).join(", ")
    console.log(`${caught.length > 0 ? "✓" : "✗"} ${mutant.name}: ${by || `survives ${Object.keys(row.findings)}`}`)
    return row
  } catch (error) {
    console.log(`? ${mutant.name}: ${error instanceof Error ? error.message : error}`)
    process.exitCode = 1
    return undefined
  }
}

/** Prints each piece of some sources without which no test fails. */
const removePieces = async (
  files: ReadonlyArray<string>,
  minutes: number,
  isWanted: (removal: Removal) => boolean
): Promise<void> => {
  const { noticed, survivors, unasked } = await search(root, files, { isWanted, minutes, tell: console.error })
  for (const survivor of survivors) console.log(survivor)
  console.log(`${noticed} noticed, ${survivors.length} not${unasked > 0 ? `, ${unasked} left for lack of time` : ""}`)
}

const main = async (): Promise<void> => {
  const { positionals, values } = parseArgs({
    allowPositionals: true,
    options: {
      changed: { type: "boolean", default: false },
      all: { type: "boolean", default: false },
      layers: { type: "string" },
      new: { type: "boolean", default: false },
      minutes: { type: "string", default: "Infinity" },
      json: { type: "string" },
      print: { type: "boolean", default: false }
    }
  })
  const minutes = Number(values.minutes)
  if (values.changed) {
    const changed = changedLines(root, positionals[0])
    return removePieces(
      [...changed.keys()],
      minutes,
      ({ file, first, last }) => changed.get(file)?.(first, last) === true
    )
  }
  const files = positionals.filter((name) => name.endsWith(".ts") && existsSync(name))
  if (files.length > 0) {
    return removePieces(files.map((file) => relative(root, resolve(file)).split(sep).join("/")), minutes, () => true)
  }
  return runMutants(positionals, values)
}

interface Values extends Omit<Choice, "names"> {
  readonly all: boolean
  readonly layers?: string | undefined
  readonly minutes: string
  readonly json?: string | undefined
  readonly print: boolean
}

/** Runs the mutants that are written by hand, and prints their page. */
const runMutants = async (names: ReadonlyArray<string>, values: Values): Promise<void> => {
  const path = values.json ?? kept
  let findings = Findings.merge(Findings.read(path), [], mutants)
  const asked = values.print ? [] : chosen(findings, { names, new: values.new })
  const end = performance.now() + Number(values.minutes) * 60_000
  const bench = asked.length === 0 ? undefined : makeBench(root)
  for (const mutant of asked) {
    if (bench === undefined || performance.now() >= end) break
    const row = await report(bench, mutant, layersFor(mutant, values.layers?.split(",")), values.all)
    if (row === undefined) continue
    findings = Findings.merge(findings, [row], mutants)
    // After each mutant, so that an interrupted run keeps its results.
    Findings.write(path, findings)
  }
  const page = Findings.page(findings, mutants)
  if (values.json === undefined) writeFileSync(printed, page)
  if (values.print) return void process.stdout.write(page)
  const survivors = findings.mutants.filter((row) => Findings.caughtBy(row).length === 0)
  console.log(`${findings.mutants.length - survivors.length} noticed, ${survivors.length} not`)
}

if (import.meta.main) {
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => process.exit(130))
  await main()
}
