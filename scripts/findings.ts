/**
 * Stores the result of each mutant between runs, and prints `docs/internals/mutants.md` from it.
 */
import { createHash } from "node:crypto"
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { dirname } from "node:path"
import { layers } from "./evidence.ts"
import { type Area, areaOf, type Mutant } from "./mutants/Mutant.ts"

/** The result of one layer of tests for one mutant. */
export interface Finding {
  /** The first test that failed; null if none did. */
  readonly test: string | null
  readonly seconds: number
}

export interface Row {
  readonly name: string
  /** A checksum of the replaced text and its replacement, to tell whether the mutant has changed since. */
  readonly digest: string
  readonly findings: Readonly<Record<string, Finding>>
}

export interface Findings {
  readonly command: string
  readonly mutants: ReadonlyArray<Row>
}

export const digestOf = ({ find, replace }: Mutant): string =>
  createHash("sha256").update(JSON.stringify([find, replace])).digest("hex").slice(0, 12)

const none: Findings = { command: "pnpm mutate", mutants: [] }

export const read = (path: string): Findings => existsSync(path) ? JSON.parse(readFileSync(path, "utf8")) : none

/** Adds new results to the stored ones. Drops results of mutants that have changed or are gone. */
export const merge = (before: Findings, now: ReadonlyArray<Row>, mutants: ReadonlyArray<Mutant>): Findings => {
  const rows = mutants.flatMap((mutant): ReadonlyArray<Row> => {
    const digest = digestOf(mutant)
    const isSame = (row: Row) => row.name === mutant.name && row.digest === digest
    const [old, found] = [before.mutants.find(isSame), now.find(isSame)]
    if (old === undefined && found === undefined) return []
    return [{ name: mutant.name, digest, findings: inOrder({ ...old?.findings, ...found?.findings }) }]
  })
  return { command: "pnpm mutate", mutants: rows }
}

const inOrder = (findings: Readonly<Record<string, Finding>>): Record<string, Finding> =>
  Object.fromEntries(layers.flatMap(({ name }) => {
    const finding = findings[name]
    return finding === undefined ? [] : [[name, finding]]
  }))

export const write = (path: string, findings: Findings): void => {
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, `${JSON.stringify(findings, undefined, 2)}\n`)
}

/** The layers in which a test failed, in order. */
export const caughtBy = ({ findings }: Row): ReadonlyArray<readonly [layer: string, finding: Finding]> =>
  Object.entries(findings).filter(([, { test }]) => test !== null)

// ---- the page ----

const areas: ReadonlyArray<readonly [area: Area, title: string]> = [
  ["engine", "The engine"],
  ["driver", "The driver"],
  ["storage", "Files"],
  ["sqlite", "Storage in SQLite"],
  ["transport", "The wire"],
  ["stores", "Effect's stores"],
  ["sql", "The SQL database"],
  ["cli", "The command"]
]

const cell = (text: string): string => text.replaceAll("|", "\\|").replaceAll("\n", " ")

const outcome = (mutant: Mutant, row: Row | undefined): string => {
  if (row === undefined) return "not run"
  const [first, ...others] = caughtBy(row)
  if (first !== undefined) {
    const [layer, { test }] = first
    const also = others.length === 0 ? "" : `; also ${others.map(([name]) => name).join(", ")}`
    return `**${layer}**: ${cell(test ?? "")}${also}`
  }
  const asked = Object.keys(row.findings).join(", ")
  return `**survives** (${asked}): ${cell(mutant.survives ?? "no reason is given")}`
}

const secondsOf = (row: Row | undefined): string => {
  const [first] = row === undefined ? [] : caughtBy(row)
  return first === undefined ? "" : `${first[1].seconds}`
}

const table = (area: Area, mutants: ReadonlyArray<Mutant>, rows: ReadonlyMap<string, Row>): string =>
  [
    "| mutant | file | the program no longer | noticed by | s |",
    "| --- | --- | --- | --- | --- |",
    ...mutants.filter(({ file }) => areaOf(file) === area).map((mutant) => {
      const row = rows.get(mutant.name)
      const file = mutant.file.replace(/^packages\//, "").replace("/src/", "/")
      return `| ${mutant.name} | \`${file}\` | ${cell(mutant.removes)} | ${outcome(mutant, row)} | ${secondsOf(row)} |`
    })
  ].join("\n")

/** For each layer: how many mutants it was run for, how many it noticed, and how many it noticed first. */
export const tally = ({ mutants }: Findings) =>
  layers.map(({ meaning, name }) => {
    const asked = mutants.filter(({ findings }) => findings[name] !== undefined)
    return {
      name,
      meaning,
      asked: asked.length,
      caught: asked.filter(({ findings }) => findings[name]?.test !== null).length,
      first: mutants.filter((row) => caughtBy(row)[0]?.[0] === name).length
    }
  })

export const page = (all: Findings, mutants: ReadonlyArray<Mutant>): string => {
  // Drops the results of mutants that have changed since their last run.
  const findings = merge(all, [], mutants)
  const rows = new Map(findings.mutants.map((row) => [row.name, row]))
  const killed = findings.mutants.filter((row) => caughtBy(row).length > 0).length
  const tables = areas.filter(([area]) => mutants.some(({ file }) => areaOf(file) === area))
    .map(([area, title]) => `\n### ${title}\n\n${table(area, mutants, rows)}\n`)
  return `<!-- Printed by scripts/mutate.ts from docs/internals/scoreboard/mutants.json. Do not edit. -->

# Mutants

A mutant is the program without one of its rules. If no test fails, nobody would notice that the rule is missing.

| command | what it removes |
| --- | --- |
| \`pnpm mutate FILE…\` | each statement, guard, half of a condition and bound of these sources, one at a time |
| \`pnpm mutate --changed [BASE]\` | the same in the lines that differ from a commit. The default is where the branch began |
| \`pnpm mutate [name…]\` | the rules below, which are written by hand in \`scripts/mutants\` |

The first two print a sentence for each piece without which no test fails. Write a test for it, delete the piece, or say
above it why no test can tell: \`// Untested: an empty list changes nothing.\`, or \`// Quicker: …\` if it only saves time. Only quick tests
are asked, and only what they run in their own process. [Why we make these mutants
ourselves](./decisions/mutants.md).

## Rules and promises

These stand for the protocol, and for what users may rely on. \`pnpm mutate\` makes each of them in a copy and runs the
tests in layers, from quick to slow, until one fails. The type checker is left out. The test file that is named after a
module of the engine repeats the code, so it counts only for mutants that name it. \`pnpm mutate --all\` also runs the
layers behind the first that fails.

**${killed} of ${findings.mutants.length}** mutants that were run are noticed. There are ${mutants.length}; one that
has changed since its last run counts as not run.

| layer | what it is | mutants run | noticed | noticed first |
| --- | --- | --- | --- | --- |
${
  tally(findings).map(({ asked, caught, first, meaning, name }) =>
    `| ${name} | ${meaning} | ${asked} | ${caught} | ${first} |`
  )
    .join("\n")
}

A layer runs only for mutants that no earlier layer has noticed, unless \`--all\` or \`--layers\` is given. So the figures
say which layers are needed, not which are best.
${tables.join("")}`
}
