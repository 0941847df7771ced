/**
 * Backups in one directory that have the time in their names, and of which the newest are kept: for cron.
 *
 * Only files with such a name are ever deleted, and of these only backups of the same cluster.
 */
import * as Backup from "@effect-raft/storage/Backup"
import { LogPosition } from "effect-raft/engine"
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as FileSystem from "effect/FileSystem"
import * as Option from "effect/Option"
import { basename, dirname, join } from "node:path"
import { Failure } from "../terminal/failure.ts"

/** Where the time stands in a name. Cron and shells take a percent sign for themselves, and leave this alone. */
const placeholder = "{time}"

/** The names with a time, and what killed runs have left of them. */
const namesOf = (pattern: string) => {
  const [before = "", after = ""] = basename(pattern).split(placeholder)
  const isOne = (name: string, end: string) =>
    name.startsWith(before) && name.endsWith(end)
    && /^\d{4}-\d\d-\d\dT\d{6}Z$/.test(name.slice(before.length, name.length - end.length))
  return {
    isBackup: (name: string) => isOne(name, after),
    isDraft: (name: string) => isOne(name, `${after}.draft`)
  }
}

/** Puts the time into the pattern, as in `kv-2026-12-23T181500Z.backup`. A name without a pattern stays as it is. */
export const fileNow = Effect.fnUntraced(function*(pattern: string, isSeries: boolean) {
  const places = basename(pattern).split(placeholder).length - 1
  if (dirname(pattern).includes(placeholder) || places > 1) {
    const sentence = `${pattern} can have ${placeholder} once, and only in the name of the file`
    return yield* new Failure({ code: 2, sentence })
  }
  if (isSeries && places === 0) {
    const sentence =
      `--keep deletes only files with the time in their names. Write ${placeholder} where it stands, as in `
      + `kv-${placeholder}.backup`
    return yield* new Failure({ code: 2, sentence })
  }
  const time = DateTime.formatIso(yield* DateTime.now).replace(/\.\d+Z$/, "Z").replaceAll(":", "")
  return join(dirname(pattern), basename(pattern).replace(placeholder, () => time))
})

interface Listed {
  readonly name: string
  readonly description: Backup.Description
}

/**
 * Whether a backup is newer than another one by its name and by its place in the log. Each alone can mislead: the clock
 * of this machine may have been wrong, and a cluster that was made anew under the same name begins its log again.
 */
const isNewer = (one: Listed, other: Listed): boolean =>
  one.name > other.name && LogPosition.isUpToDate(one.description, other.description)

/**
 * Deletes the backups than which at least `keep` others are newer. `newest` was just made, and stays. Returns how many
 * were deleted.
 */
export const prune = Effect.fnUntraced(function*(pattern: string, keep: number, newest: string) {
  const files = yield* FileSystem.FileSystem
  const directory = dirname(pattern)
  const { isBackup, isDraft } = namesOf(pattern)
  const names = yield* files.readDirectory(directory)
  const { cluster } = yield* Backup.describe(newest)
  const listed = yield* Effect.forEach(
    names.filter(isBackup),
    (name) =>
      Effect.option(
        Effect.map(Backup.describe(join(directory, name)), (description): Listed => ({ name, description }))
      )
  )
  const own = listed.flatMap(Option.toArray).filter(({ description }) => description.cluster === cluster)
  const old = own
    .filter((each) => each.name !== basename(newest) && own.filter((other) => isNewer(other, each)).length >= keep)
    .map(({ name }) => name)
  // A run that is still at work has a later name than these.
  const drafts = names.filter((draft) => isDraft(draft) && own.filter(({ name }) => name > draft).length >= keep)
  yield* Effect.forEach([...old, ...drafts], (name) => files.remove(join(directory, name)), { discard: true })
  return old.length
})
