/**
 * Mutation testing: applies one mutant at a time, and checks that a test fails.
 *
 *     pnpm mutate FILE…            generates and runs all removal mutants of these files
 *     pnpm mutate --changed [BASE] the same for the lines changed since a commit (default: the merge base with main)
 *       --tests GLOB               runs only these test files, from any folder. It can be repeated
 *       --seconds 10               starts no further test against one mutant after this time
 *     pnpm mutate [name…]          runs the named mutants in scripts/mutants, or only those given
 *       --all                      runs the remaining test layers after one has failed
 *       --layers walks,model       runs only these layers
 *       --new                      runs only mutants that are new or changed
 *       --minutes 10               starts no further mutant after this time
 *       --json file                stores the results here. The default is docs/internals/scoreboard/mutants.json,
 *                                  from which docs/internals/mutants.md is generated
 *       --print                    runs nothing, and also writes the page to standard output
 *
 * Mutants are applied in copies of the project. A result is kept until its mutant is run again.
 */
import { existsSync, globSync, writeFileSync } from "node:fs"
import { join, relative, resolve, sep } from "node:path"
import { fileURLToPath } from "node:url"
import { parseArgs } from "node:util"
import { mutants } from "./mutants/all.ts"
import { type Bench, makeBench, tryWith } from "./mutants/bench.ts"
import { changedLines } from "./mutants/changed.ts"
import { applyTo, areaOf, type Mutant } from "./mutants/Mutant.ts"
import { type Options, search } from "./mutants/search.ts"
import * as Evidence from "./mutation/evidence.ts"
import * as Findings from "./mutation/findings.ts"
import * as MeasuredCommit from "./pages/measuredCommit.ts"

const root = fileURLToPath(new URL("../", import.meta.url))
const resultsPath = join(root, "docs/internals/scoreboard/mutants.json")
const pagePath = join(root, "docs/internals/mutants.md")

const timed = async <A>(run: () => Promise<A>): Promise<readonly [A, seconds: number]> => {
  const start = performance.now()
  const result = await run()
  return [result, Math.ceil((performance.now() - start) / 1000)]
}

/** Runs the test layers against one mutant. */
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
    findings[layer.name] = { test: failure?.file ?? failure?.test ?? null, seconds }
    if (failure !== undefined && !isThorough) break
  }
  return { commit: MeasuredCommit.current(), name: mutant.name, digest: Findings.digestOf(mutant), findings }
}

/** The layers for the mutant's area, optionally restricted to those named in `wanted`. */
export const layersFor = ({ file }: Mutant, wanted?: ReadonlyArray<string>): ReadonlyArray<Evidence.Layer> =>
  Evidence.layers.filter(({ areas, name }) => areas.includes(areaOf(file)) && (wanted?.includes(name) ?? true))

interface Choice {
  readonly names: ReadonlyArray<string>
  readonly new: boolean
}

const chosen = (known: Findings.Findings, { names, new: onlyNew }: Choice): ReadonlyArray<Mutant> => {
  const unknown = names.find((name) => !mutants.some((mutant) => mutant.name === name))
  if (unknown !== undefined) throw new Error(`unknown mutant ${unknown}`)
  return mutants.filter(({ name }) => {
    const row = known.mutants.find((each) => each.name === name)
    if (onlyNew && row !== undefined) return false
    return names.length === 0 || names.includes(name)
  })
}

/** Runs one mutant and prints the result. Returns undefined if the tests also fail without it. */
const report = async (
  bench: Bench,
  mutant: Mutant,
  layers: ReadonlyArray<Evidence.Layer>,
  isThorough: boolean
): Promise<Findings.Row | undefined> => {
  try {
    const row = await examine(bench, mutant, layers, isThorough)
    const caught = Findings.killedBy(row)
    const by = caught.map(([layer, { test }]) => `${layer} (${test})`).join(", ")
    console.log(`${caught.length > 0 ? "✓" : "✗"} ${mutant.name}: ${by || `survives ${Object.keys(row.findings)}`}`)
    return row
  } catch (error) {
    console.log(`? ${mutant.name}: ${error instanceof Error ? error.message : error}`)
    process.exitCode = 1
    return undefined
  }
}

/** Runs the removal mutants of these files, and prints the survivors. */
const runRemovals = async (files: ReadonlyArray<string>, options: Options): Promise<void> => {
  const { killed, survivors, timeouts, untested } = await search(root, files, options)
  for (const message of [...timeouts, ...survivors]) console.log(message)
  const late = untested > 0 ? `, ${untested} not run in time` : ""
  console.log(`${killed} killed, ${timeouts.length} timed out, ${survivors.length} survived${late}`)
}

const fromRoot = (file: string): string => relative(root, resolve(file)).split(sep).join("/")

const main = async (): Promise<void> => {
  const { positionals, values } = parseArgs({
    allowPositionals: true,
    options: {
      changed: { type: "boolean", default: false },
      tests: { type: "string", multiple: true },
      seconds: { type: "string", default: "10" },
      all: { type: "boolean", default: false },
      layers: { type: "string" },
      new: { type: "boolean", default: false },
      minutes: { type: "string", default: "Infinity" },
      json: { type: "string" },
      print: { type: "boolean", default: false }
    }
  })
  const tests = values.tests === undefined ? undefined : globSync(values.tests).map(fromRoot)
  if (tests?.length === 0) throw new Error(`no test file matches ${values.tests}`)
  const options = { minutes: Number(values.minutes), seconds: Number(values.seconds), tests, onProgress: console.error }
  if (values.changed) {
    const changed = changedLines(root, positionals[0])
    return runRemovals([...changed.keys()], {
      ...options,
      isWanted: ({ file, first, last }) => changed.get(file)?.(first, last) === true
    })
  }
  const files = positionals.filter((name) => name.endsWith(".ts") && existsSync(name))
  if (files.length > 0) return runRemovals(files.map(fromRoot), { ...options, isWanted: () => true })
  return runMutants(positionals, values)
}

interface Values extends Omit<Choice, "names"> {
  readonly all: boolean
  readonly layers?: string | undefined
  readonly minutes: string
  readonly json?: string | undefined
  readonly print: boolean
}

/** Runs the named mutants, and regenerates their page. */
const runMutants = async (names: ReadonlyArray<string>, values: Values): Promise<void> => {
  const path = values.json ?? resultsPath
  let findings = Findings.merge(Findings.read(path), [], mutants)
  const tested = values.print ? [] : chosen(findings, { names, new: values.new })
  const end = performance.now() + Number(values.minutes) * 60_000
  const bench = tested.length === 0 ? undefined : makeBench(root)
  for (const mutant of tested) {
    if (bench === undefined || performance.now() >= end) break
    const row = await report(bench, mutant, layersFor(mutant, values.layers?.split(",")), values.all)
    if (row === undefined) continue
    findings = Findings.merge(findings, [row], mutants)
    // Save after each mutant, so that an interrupted run keeps its results.
    Findings.write(path, findings)
  }
  const page = Findings.page(findings, mutants)
  if (values.json === undefined) writeFileSync(pagePath, page)
  if (values.print) return void process.stdout.write(page)
  const survivors = findings.mutants.filter((row) => Findings.killedBy(row).length === 0)
  console.log(`${findings.mutants.length - survivors.length} killed, ${survivors.length} survived`)
}

if (import.meta.main) {
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => process.exit(130))
  await main()
}
