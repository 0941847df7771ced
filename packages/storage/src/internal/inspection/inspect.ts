/**
 * Inspects a storage from outside, without its lock and without changes.
 *
 * The node may be running. Then one reading can show a state that never existed, for instance half of one write and all
 * of the next one, or a log that names a snapshot which was replaced meanwhile. Such a state is gone at the next
 * reading. So damage is reported only if two consecutive readings agree on it.
 */
import type { StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Result from "effect/Result"
import * as Scope from "effect/Scope"
import { statSync } from "node:fs"
import { join } from "node:path"
import { Disk } from "../disk/disk.ts"
import { failed } from "../disk/file.ts"
import { lockOf } from "../sqlite/databaseFiles.ts"
import * as Segment from "../wal/segment.ts"
import * as InspectDatabase from "./inspectDatabase.ts"
import * as InspectDirectory from "./inspectDirectory.ts"
import { type InspectionResult, NotAStorage } from "./inspectionResult.ts"

/** The number of readings after which an inspection gives up. */
const maxReadings = 10

/** Inspects a directory or a database. It stays open until the scope closes. */
export const inspect = Effect.fnUntraced(function*(path: string) {
  const outer = yield* Effect.scope
  const database = yield* databaseAt(path)
  const read = database === undefined ? InspectDirectory.inspect(path) : InspectDatabase.inspect(database)
  let before: string | undefined
  for (let count = 0; count < maxReadings; count++) {
    const scope = yield* Scope.fork(outer)
    const reading = yield* Scope.provide(Effect.result(read), scope)
    const complaint = complaintOf(reading)
    if (complaint === "" || complaint === before) {
      return (yield* Effect.fromResult(reading)) ??
        (yield* new NotAStorage({ path, detail: "it contains neither a log nor a snapshot" }))
    }
    before = complaint
    yield* Scope.close(scope, Exit.void)
  }
  return yield* failed("read", path, new Error("a node changes the files faster than they can be read"))
})

/** Returns the database at `path`, or the only one in the directory at `path`. Undefined if there is none. */
export const databaseAt = Effect.fnUntraced(function*(path: string) {
  if (statSync(path, { throwIfNoEntry: false })?.isFile() === true) return path
  if ((yield* Segment.sequences(path)).length > 0) return undefined
  const names = yield* (yield* Disk).list(path)
  const found = names.filter((name) => name.endsWith(".db") || names.includes(lockOf(name))).sort()
  const [only, ...others] = found
  if (only === undefined) return undefined
  if (others.length === 0) return join(path, only)
  return yield* new NotAStorage({ path, detail: `it contains ${found.join(" and ")}: name one of them` })
})

const complaintOf = (reading: Result.Result<InspectionResult | undefined, StorageError>): string => {
  if (Result.isFailure(reading)) return reading.failure.message
  const { hidden = [], lost, refusals = [] } = reading.success ?? {}
  return [...refusals, ...hidden, ...(lost === undefined ? [] : [lost.found])].map(({ message }) => message).join("\n")
}
