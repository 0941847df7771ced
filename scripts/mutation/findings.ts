/** Stores the result of each mutant between runs, and generates `docs/internals/mutants.md` from the results. */
import { createHash } from "node:crypto"
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { dirname } from "node:path"
import { type Area, areaOf, type Mutant } from "../mutants/Mutant.ts"
import type { MeasuredCommit } from "../pages/measuredCommit.ts"
import { layers } from "./evidence.ts"

/** The result of one test layer for one mutant. */
export interface Finding {
  /** The first test file that failed, or null if none did. */
  readonly test: string | null
  readonly seconds: number
}

export interface Row {
  /** The commit of the last run. */
  readonly commit: MeasuredCommit
  readonly name: string
  /** A hash of `find` and `replace`, to detect that the mutant has changed. */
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

/** Merges new results into the stored ones. Drops the results of changed and deleted mutants. */
export const merge = (before: Findings, now: ReadonlyArray<Row>, mutants: ReadonlyArray<Mutant>): Findings => {
  const rows = mutants.flatMap((mutant): ReadonlyArray<Row> => {
    const digest = digestOf(mutant)
    const isSame = (row: Row) => row.name === mutant.name && row.digest === digest
    const [old, found] = [before.mutants.find(isSame), now.find(isSame)]
    const last = found ?? old
    if (last === undefined) return []
    return [{ ...last, findings: inOrder({ ...old?.findings, ...found?.findings }) }]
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
export const killedBy = ({ findings }: Row): ReadonlyArray<readonly [layer: string, finding: Finding]> =>
  Object.entries(findings).filter(([, { test }]) => test !== null)

// ---- page generation ----

const areas: ReadonlyArray<readonly [area: Area, title: string]> = [
  ["engine", "Engine"],
  ["driver", "Driver"],
  ["storage", "File storage"],
  ["sqlite", "SQLite storage"],
  ["transport", "Transport"],
  ["stores", "Stores"],
  ["sql", "SQL"],
  ["cli", "CLI"]
]

const cell = (text: string): string => text.replaceAll("|", "\\|").replaceAll("\n", " ")

/** Formats a name as inline code in a table cell. */
const code = (name: string): string => `\`${cell(name).replaceAll("`", "")}\``

const outcome = (mutant: Mutant, row: Row | undefined): string => {
  if (row === undefined) return "not run"
  const [first, ...others] = killedBy(row)
  if (first !== undefined) {
    const [layer, { test }] = first
    const also = others.length === 0 ? "" : `; also ${others.map(([name]) => name).join(", ")}`
    return `**${layer}**: ${code(test ?? "")}${also}`
  }
  const tested = Object.keys(row.findings).join(", ")
  return `**survives** (${tested}): ${cell(mutant.survives ?? "no reason given")}`
}

const secondsOf = (row: Row | undefined): string => {
  const [first] = row === undefined ? [] : killedBy(row)
  return first === undefined ? "" : `${first[1].seconds}`
}

const table = (area: Area, mutants: ReadonlyArray<Mutant>, rows: ReadonlyMap<string, Row>): string =>
  [
    "| mutant | file | removed behavior | killed by | seconds |",
    "| --- | --- | --- | --- | --- |",
    ...mutants.filter(({ file }) => areaOf(file) === area).map((mutant) => {
      const row = rows.get(mutant.name)
      const file = mutant.file.replace(/^packages\//, "").replace("/src/", "/")
      return `| ${code(mutant.name)} | ${code(file)} | ${cell(mutant.removes)} | ${outcome(mutant, row)} | ${
        secondsOf(row)
      } |`
    })
  ].join("\n")

/** For each layer: how many mutants it ran against, how many it killed, and how many it killed first. */
export const tally = ({ mutants }: Findings) =>
  layers.map(({ description, name }) => {
    const tested = mutants.filter(({ findings }) => findings[name] !== undefined)
    return {
      name,
      description,
      tested: tested.length,
      caught: tested.filter(({ findings }) => findings[name]?.test !== null).length,
      first: mutants.filter((row) => killedBy(row)[0]?.[0] === name).length
    }
  })

export const page = (all: Findings, mutants: ReadonlyArray<Mutant>): string => {
  // Drops the results of mutants that have changed since their last run.
  const findings = merge(all, [], mutants)
  const rows = new Map(findings.mutants.map((row) => [row.name, row]))
  const killed = findings.mutants.filter((row) => killedBy(row).length > 0).length
  const tables = areas.filter(([area]) => mutants.some(({ file }) => areaOf(file) === area))
    .map(([area, title]) => `\n### ${title}\n\n${table(area, mutants, rows)}\n`)
  return `<!-- Generated by scripts/mutate.ts from docs/internals/scoreboard/mutants.json. Do not edit. -->

# Mutants

A mutant is a copy of the code with one rule removed. A failing test kills it. A mutant that survives marks a rule that
no test covers.

| command | what it removes |
| --- | --- |
| \`pnpm mutate FILE…\` | each statement, guard, condition operand and bound in these files, one at a time |
| \`pnpm mutate --changed [BASE]\` | the same, in the lines changed since a commit. The default is the merge base with \`main\` |
| \`pnpm mutate [name…]\` | the rules below, which are defined in \`scripts/mutants\` |

The first two commands print one line per survivor. Add a test, delete the code, or explain above it why no test can
detect its removal: \`// Untested: an empty list changes nothing.\`, or \`// Optimization: …\`. A timeout is listed
separately, because a busy machine can cause it.

They run the fast tests that reach each mutant, for up to \`--seconds 10\`, and mutate only code in the test's own
process. \`--tests 'test/work/*.test.ts'\` selects other test files. See [why the project has its own mutation
tool](./decisions/mutants.md).

## Named mutants

These cover the protocol and the guarantees to users. \`pnpm mutate\` applies each one in a copy of the project and runs
the test layers, fastest first, until one fails. The type checker is not run. A test file named after an engine module
mirrors its code, so it runs only for mutants that name it. \`pnpm mutate --all\` also runs the remaining layers.

**${killed} of ${findings.mutants.length}** mutants that were run were killed. There are ${mutants.length}; one that
has changed since its last run counts as not run.

| layer | contents | mutants run | killed | killed first |
| --- | --- | --- | --- | --- |
${
  tally(findings).map(({ tested, caught, first, description, name }) =>
    `| ${name} | ${description} | ${tested} | ${caught} | ${first} |`
  )
    .join("\n")
}

A layer runs only for mutants that no earlier layer has killed, unless \`--all\` or \`--layers\` is given. So the figures
show which layers are needed, not which are best.
${tables.join("")}`
}
