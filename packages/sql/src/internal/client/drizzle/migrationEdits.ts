/** Finds the applied migrations whose files now have other statements. See `DrizzlePromise.migrate` for the rules. */
import type { MigrationFile } from "./migrationFiles.ts"
import { digestOf, tablesOf } from "./migrationScript.ts"

/** A record of Drizzle's table. A migration has one for each of its versions that the database accepts. */
export interface Applied {
  readonly id: string
  readonly hash: string
  readonly time: number
  /** Unknown until this migrator has run on a record that something else has inserted. */
  readonly digest: string | undefined
  /** Whether the previous run had no file for it. */
  readonly wasMissing: boolean
}

/**
 * How a file differs from its records.
 *
 * - `unverified`: its text differs, and no record has a digest
 * - `filled`: it had no statement when it was recorded
 * - `squashed`: it may replace adjacent files with statements, which have been removed since the previous run
 * - `edited`: it has other statements
 */
export type Edit = "unverified" | "filled" | "squashed" | "edited"

type Files = ReadonlyArray<MigrationFile>

export const sameText = (file: MigrationFile, record: Applied): boolean => file.hashes.includes(record.hash)

export const sameStatements = (file: MigrationFile, record: Applied): boolean =>
  sameText(file, record) || record.digest !== undefined && file.digest() === record.digest

/** Whether a record has no file. A file with its text counts, unless that file's own ID is among the `known`. */
export const isMissing = (files: Files, known: ReadonlyArray<{ readonly id: string }>, record: Applied): boolean =>
  !files.some((file) => file.id === record.id || sameText(file, record) && !known.some(({ id }) => id === file.id))

/** Returns a function that compares one of the `changed` files with the removed files beside it. */
const squashes = (files: Files, changed: Files, records: ReadonlyArray<Applied>) => {
  const present = new Set(files.map(({ id }) => id))
  const removed = Map.groupBy(
    records.filter((each) => !each.wasMissing && isMissing(files, records, each) && each.digest !== digestOf("")),
    ({ id }) => id
  )
  // After a merge, the order of application differs from that of the times.
  const orders = [records, records.toSorted((one, other) => one.time - other.time)]
    .map((order) => [...new Set(order.map(({ id }) => id))].filter((id) => present.has(id) || removed.has(id)))
  return (file: MigrationFile) => {
    const sides = orders.map((order) => {
      const at = order.indexOf(file.id)
      const [before = [], after = []] = [-1, 1].map((offset) => removed.get(order[at + offset] ?? ""))
      const next = order.slice(at + 1).find((id) => present.has(id))
      // A rollback also removes the last files, and a changed file after the gap is the squash itself.
      const ownsGap = next === undefined ? file === files[0] : !changed.some(({ id }) => id === next)
      return { adjacent: [...before, ...after], fillsGap: before.length > 0 || after.length > 0 && ownsGap }
    })
    return {
      isCopy: sides.some(({ adjacent }) => adjacent.some((record) => sameStatements(file, record))),
      isSquash: sides.some(({ fillsGap }) => fillsGap)
    }
  }
}

/** `applied` holds those of the `files` that have a record with their ID. */
export const editsOf = (
  files: Files,
  applied: Files,
  records: ReadonlyArray<Applied>
): ReadonlyMap<MigrationFile, Edit> => {
  const byId = Map.groupBy(records, ({ id }) => id)
  const recordsOf = (file: MigrationFile) => byId.get(file.id) ?? []
  const changed = applied.filter((file) =>
    ![sameText, sameStatements].some((rule) => recordsOf(file).some((record) => rule(file, record)))
  )
  const compare = squashes(files, changed, records)
  const editOf = (file: MigrationFile): Edit => {
    // Files from two branches can have the same time.
    const twins = applied.filter((other) => other !== file && other.id === file.id)
    const own = recordsOf(file).filter((record) => !twins.some((twin) => sameStatements(twin, record)))
    const allHave = (digest: string | undefined) => own.length > 0 && own.every((each) => each.digest === digest)
    if (allHave(undefined)) return "unverified"
    const { isCopy, isSquash } = compare(file)
    if (isCopy) return "squashed"
    if (!allHave(digestOf(""))) return isSquash ? "squashed" : "edited"
    // Beside removed files, the new statements may be theirs or not. The first file must have theirs.
    if (isSquash) return file === files[0] ? "squashed" : "edited"
    // Rebuilding a table would lose the columns that later files have added.
    return file !== applied.at(-1) && tablesOf(file.text, "drop").length > 0 ? "edited" : "filled"
  }
  return new Map(changed.map((file) => [file, editOf(file)]))
}
