/**
 * The programs of this folder whose handlers must keep their text, on this version and on the previous release.
 *
 * A bundle would change that text, and a node could then load its checkpoint instead of replaying. Only their packages
 * are therefore bundled, which take most of the time of a start.
 */
import { Effect } from "effect"
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { bundlePrograms } from "../../fixtures/bundle.ts"
import { oncePerRun } from "../../fixtures/oncePerRun.ts"
import { latest, type Release, results, unpack } from "../../released/Release.ts"

const programs = [
  "DrizzleStart.ts",
  "FetchingMember.ts",
  "SoleShop.ts",
  "StoredDates.ts",
  "StoredLeases.ts",
  "StoredLedger.ts",
  "StoredMachine.ts",
  "StoredMigrations.ts",
  "StoredOutbox.ts",
  "StoredPods.ts",
  "StoredSavings.ts",
  "StoredTables.ts"
] as const

type Program = typeof programs[number]

const imported = ["Ledger.ts", "Savings.ts", "nodeLayer.ts", "pastClock.ts", "printResult.ts"]

const packageImport = /(?<= from ")(?!\.|node:)[^"]+(?="$)/gm

/** Copies the programs to `folder`, where they import bundles of the packages that `project` resolves. */
const copyWithBundles = async (project: string, folder: string): Promise<void> => {
  const stubs = join(project, `stubs-${process.pid}`)
  mkdirSync(stubs, { recursive: true })
  const entries: Record<string, string> = {}
  for (const file of [...programs, ...imported]) {
    const text = readFileSync(join(import.meta.dirname, file), "utf8").replace(packageImport, (path) => {
      const name = path.replaceAll(/\W/g, "_")
      entries[name] = join(stubs, `${name}.js`)
      writeFileSync(entries[name], `export * from "${path}"`)
      return `./packages/${name}.mjs`
    })
    writeFileSync(join(folder, file), text)
  }
  writeFileSync(join(folder, "package.json"), JSON.stringify({ type: "module" }))
  await bundlePrograms(entries, join(folder, "packages")).finally(() => rmSync(stubs, { recursive: true }))
}

const folderOf = (name: string, project: string) =>
  Effect.runPromise(oncePerRun(`programs-${name}`, (folder) => Effect.promise(() => copyWithBundles(project, folder))))

const previous = await folderOf(latest, unpack(latest))
const current = await folderOf("current", results)

export const onThisVersion = (program: Program): string => join(current, program)

export const onPreviousRelease = (program: Program): string => join(previous, program)

/** The program on the packages of a release. Undefined unless it is the previous release. */
export const rollbackOf = (release: Release, program: Program): string | undefined =>
  release === latest ? onPreviousRelease(program) : undefined
