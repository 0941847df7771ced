/**
 * A snapshot has one line of JSON for each key, after a first line with the position. It omits the log's ID, which
 * differs between nodes, and the hash, which `restore` recomputes.
 */
import { StateMachine } from "effect-raft"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { DatabaseSync } from "node:sqlite"
import { type Database, Entry, metaOf } from "./Database.ts"

export const snapshot = (db: Database) =>
  Effect.sync(() => {
    // The first read of a transaction fixes its view, so read the position before the next command runs.
    const view = new DatabaseSync(db.file, { readOnly: true })
    view.exec("BEGIN")
    const { position } = metaOf(view)
    return Stream.fromIterable(view.prepare("SELECT * FROM entries ORDER BY key").iterate(), { chunkSize: 32 }).pipe(
      Stream.chunks,
      Stream.map((entries) => entries.map((entry) => `${JSON.stringify(entry)}\n`).join("")),
      Stream.prepend([`${JSON.stringify({ format: 1, position })}\n`]),
      Stream.encodeText,
      Stream.tap(() => Effect.yieldNow),
      Stream.ensuring(Effect.sync(() => view.close()))
    )
  })

export const restore = (db: Database) => <E>(chunks: Stream.Stream<Uint8Array, E>) => {
  let restored: StateMachine.LogPosition | undefined
  const restoreLine = (line: string) => {
    if (restored !== undefined) return db.put(decode(line))
    const { format, position } = JSON.parse(line)
    if (format !== 1) throw new StateMachine.SnapshotUnsupported({ detail: `upgrade to read format ${format}` })
    db.clear()
    restored = StateMachine.decodePosition(position)
  }
  const decode = Schema.decodeSync(Schema.fromJsonString(Entry))
  const lines = chunks.pipe(Stream.decodeText, Stream.splitLines)
  // One transaction replaces the state, so a failed stream or a crash leaves the old one.
  return Effect.acquireUseRelease(
    Effect.sync(() => db.exec("BEGIN")),
    () =>
      Stream.runForEachArray(lines, (some) => Effect.sync(() => some.forEach(restoreLine))).pipe(
        Effect.map(() => restored && db.setPosition(restored))
      ),
    (_, exit) => Effect.sync(() => db.isTransaction && db.exec(Exit.isSuccess(exit) ? "COMMIT" : "ROLLBACK"))
  )
}
