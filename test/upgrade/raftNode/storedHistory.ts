/** Reads the event history from a stopped node's files, without the code under test. */
import type { Raft } from "effect-raft"
import { existsSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"

const alarmsIn = (directory: string): string => {
  const [file, sqliteFile] = [join(directory, "raft/alarms"), join(directory, "raft.db")]
  if (!existsSync(sqliteFile)) return existsSync(file) ? readFileSync(file, "utf8") : "{}"
  using database = new DatabaseSync(sqliteFile, { readOnly: true })
  return String(database.prepare("SELECT value FROM facts WHERE name = 'alarms'").get()?.["value"] ?? "{}")
}

/** The events in a node's data directory. Pass a copy of a killed node's directory, because SQLite may recover it. */
export const storedHistory = (directory: string): ReadonlyArray<Raft.HistoryEvent> =>
  JSON.parse(alarmsIn(directory)).events ?? []
