/**
 * Backup retention: keeps the newest files of a timestamped series in one directory, for scheduled backups.
 *
 * A backup is deleted only if its name matches the pattern and it comes from the same cluster as the new backup.
 */
import * as Backup from "@effect-raft/storage/Backup"
import { LogPosition } from "effect-raft/engine"
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as FileSystem from "effect/FileSystem"
import * as Option from "effect/Option"
import { basename, dirname, join } from "node:path"
import { Failure } from "../terminal/failure.ts"

/** The timestamp placeholder in a file name. It avoids `%`, which cron and shells interpret. */
const placeholder = "{time}"

/** Matches the backups of a series, and the temporary files left by killed runs. */
const matchersOf = (pattern: string) => {
  const [before = "", after = ""] = basename(pattern).split(placeholder)
  const isBackup = (name: string) =>
    name.startsWith(before) && name.endsWith(after)
    && /^\d{4}-\d\d-\d\dT\d{6}Z$/.test(name.slice(before.length, name.length - after.length))
  return { isBackup, isTemporary: (name: string) => isBackup(Backup.targetOfTemporary(name) ?? "") }
}

/** Substitutes the current time, as in `kv-2026-12-23T181500Z.backup`. A name without `{time}` is unchanged. */
export const fileNow = Effect.fnUntraced(function*(pattern: string, isSeries: boolean) {
  const placeholders = basename(pattern).split(placeholder).length - 1
  if (dirname(pattern).includes(placeholder) || placeholders > 1) {
    const message = `${pattern}: ${placeholder} may appear only once, and only in the file name`
    return yield* new Failure({ code: 2, sentence: message })
  }
  if (isSeries && placeholders === 0) {
    const message = `--keep deletes only timestamped files. Add ${placeholder} to the file name, as in `
      + `kv-${placeholder}.backup`
    return yield* new Failure({ code: 2, sentence: message })
  }
  const time = DateTime.formatIso(yield* DateTime.now).replace(/\.\d+Z$/, "Z").replaceAll(":", "")
  return join(dirname(pattern), basename(pattern).replace(placeholder, () => time))
})

interface Listed {
  readonly name: string
  readonly file: string
  readonly description: Backup.Description
}

/** The readable backups of a cluster in a series, in the order of their timestamps. */
export const list = Effect.fnUntraced(function*(pattern: string, cluster: string) {
  const names = yield* (yield* FileSystem.FileSystem).readDirectory(dirname(pattern))
  const listed = yield* Effect.forEach(names.filter(matchersOf(pattern).isBackup).toSorted(), (name) => {
    const file = join(dirname(pattern), name)
    return Effect.option(Effect.map(Backup.describe(file), (description): Listed => ({ name, file, description })))
  })
  return listed.flatMap(Option.toArray).filter(({ description }) => description.cluster === cluster)
})

/**
 * Whether a backup is newer than another by both timestamp and log position. Neither is reliable alone: the local clock
 * may have been wrong, and a cluster recreated under the same name restarts its log.
 */
const isNewer = (one: Listed, other: Listed): boolean =>
  one.name > other.name && LogPosition.isUpToDate(one.description, other.description)

/**
 * Deletes the backups older than the latest `keep`, and returns the number deleted. It never deletes `newest`, the file
 * just written. With `keepsOldest`, it also keeps the oldest expired backup.
 */
export const prune = Effect.fnUntraced(
  function*(
    pattern: string,
    keep: number,
    newest: string,
    { keepsOldest }: { readonly keepsOldest: boolean } = { keepsOldest: false }
  ) {
    const files = yield* FileSystem.FileSystem
    const directory = dirname(pattern)
    const { isTemporary } = matchersOf(pattern)
    const names = yield* files.readDirectory(directory)
    const { cluster } = yield* Backup.describe(newest)
    const sameCluster = yield* list(pattern, cluster)
    const old = sameCluster
      .filter((each) =>
        each.name !== basename(newest) && sameCluster.filter((other) => isNewer(other, each)).length >= keep
      )
      .map(({ name }) => name)
      .slice(keepsOldest ? 1 : 0)
    // A temporary file may belong to a running backup, so delete it only if that backup would already have expired.
    const temporaries = names.filter((temporary) =>
      isTemporary(temporary) && sameCluster.filter(({ name }) => name > temporary).length >= keep
    )
    yield* Effect.forEach([...old, ...temporaries], (name) => files.remove(join(directory, name)), { discard: true })
    return old.length
  }
)
