/**
 * The file with a node's alarms, history and replay hashes.
 *
 * Every start changes it, and nodemon restarts a program when a `.json` file changes, so its name has no extension.
 * Releases up to 0.6.0 use `alarms.json`. Once they have written that file, it stays in use, so that a rollback loses
 * nothing. In other directories, `alarms.json` is a copy of the alarms alone.
 */
import * as Effect from "effect/Effect"
import { join } from "node:path"
import * as SmallFile from "./disk/smallFile.ts"
import * as AlarmCopy from "./legacy/alarmCopy.ts"

const name = "alarms"
const legacyName = "alarms.json"

/** An unreadable file yields an empty string, because the node can run without alarms. */
const read = (path: string) =>
  Effect.orElseSucceed(Effect.map(SmallFile.read(path), (bytes) => bytes?.toString("utf8")), () => "")

/** Returns the stored text, and the function that replaces it. Opening writes nothing. */
export const open = Effect.fnUntraced(function*(directory: string) {
  const replace = (file: string, text: string) => SmallFile.replace(directory, file, Buffer.from(text))
  let legacy = yield* read(join(directory, legacyName))
  if (legacy !== undefined && !AlarmCopy.isCopy(legacy)) {
    return { stored: legacy, keep: (text: string) => replace(legacyName, text) }
  }
  const keep = Effect.fnUntraced(function*(text: string) {
    yield* replace(name, text)
    const copy = AlarmCopy.update(legacy, text)
    if (copy === undefined) return
    yield* replace(legacyName, copy)
    legacy = copy
  })
  return { stored: yield* read(join(directory, name)), keep }
})
