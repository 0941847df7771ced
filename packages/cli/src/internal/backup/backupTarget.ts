/** Where `effect-raft backup` writes to: a file, one of a series, or the standard output. */
import * as Backup from "@effect-raft/storage/Backup"
import * as Effect from "effect/Effect"
import * as FileSystem from "effect/FileSystem"
import type * as Scope from "effect/Scope"
import * as Stdio from "effect/Stdio"
import * as Stream from "effect/Stream"
import { dirname, resolve } from "node:path"
import { Failure, type OfBackup } from "../terminal/failure.ts"
import * as FormatUnits from "../terminal/formatUnits.ts"
import * as Output from "../terminal/output.ts"
import * as Progress from "../terminal/progress.ts"
import * as Retention from "./retention.ts"

export interface Target {
  /** The name of the file, which can have the time in it, or `-`. */
  readonly pattern: string
  /** How many backups stay. Undefined if none is to be deleted. */
  readonly keep: number | undefined
}

type Reading = Effect.Effect<Backup.Reading<OfBackup>, OfBackup, Scope.Scope>

const standardOutput = "-"

export const isDirectory = (path: string) =>
  Effect.flatMap(FileSystem.FileSystem, (files) => files.stat(path)).pipe(
    Effect.match({ onFailure: () => false, onSuccess: ({ type }) => type === "Directory" })
  )

/** Writes the backup, and prints one line. Returns what is in it. */
export const write = Effect.fnUntraced(function*(reading: Reading, { keep, pattern }: Target) {
  if (pattern === standardOutput) {
    if (keep !== undefined) return yield* new Failure({ code: 2, sentence: "--keep needs the name of a file" })
    // The text must not get into the backup.
    const made = yield* copying(intoPipe(reading))
    yield* Output.complain(print("The output", made))
    return made.description
  }
  if (keep !== undefined && keep < 1) return yield* new Failure({ code: 2, sentence: "--keep must be at least 1" })
  const file = yield* Retention.fileNow(pattern, keep !== undefined)
  const directory = dirname(resolve(file))
  if (!(yield* isDirectory(directory))) {
    return yield* new Failure({ code: 2, sentence: `Nothing was backed up: there is no directory ${directory}` })
  }
  const made = yield* copying(Effect.flatMap(reading, (read) => Backup.save(read, file)))
  const deleted = keep === undefined ? 0 : yield* Effect.mapError(Retention.prune(pattern, keep, file), (error) => {
    const sentence = `${file} is complete, but no older one could be deleted: ${error.message}`
    return new Failure({ code: 1, sentence })
  })
  const pruned = deleted === 0 ? "" : ` ${FormatUnits.of(deleted, "older backup", "older backups")} deleted.`
  yield* Output.say(`${print(file, made)}${pruned}`)
  return made.description
})

/** Cron sends a mail about each line on stderr. So only a person at a terminal is told what this waits for. */
const copying = <A, E, R>(work: Effect.Effect<A, E, R | Scope.Scope>) =>
  Progress.onTerminal(Effect.scoped(work), Effect.succeed("copying the snapshot"))

/** Writes the backup to the standard output. */
const intoPipe = Effect.fnUntraced(function*(reading: Reading) {
  const stdio = yield* Stdio.Stdio
  if (yield* stdio.stdoutIsTerminal) {
    const sentence = "a backup is no text for a terminal: send it to a file or into a pipe, as in `… - | gzip > FILE`"
    return yield* new Failure({ code: 2, sentence })
  }
  const read = yield* reading
  yield* Effect.catchTag(Stream.run(read.bytes, stdio.stdout()), "PlatformError", () => {
    const sentence = "The backup is not complete: its output could not be written, or nobody reads it any more"
    return Effect.fail(new Failure({ code: 1, sentence }))
  })
  return read
})

const print = (file: string, { description, entriesBehind }: Backup.Made): string => {
  const { cluster, index, node, size, term } = description
  const held = `${file} holds cluster ${cluster} as of entry ${index} of term ${term}, from node ${node}: ${
    FormatUnits.bytes(size)
  }.`
  if (entriesBehind === 0) return held
  const later = `${FormatUnits.of(entriesBehind, "entry", "entries")} on this disk ${
    entriesBehind === 1 ? "comes" : "come"
  }`
  return `${held} ${later} after that and cannot be in it, for they may not be committed.`
}
