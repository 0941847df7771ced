/**
 * A state machine on disk. It appends text to the value of a key, and deletes the key when its time to live has passed.
 *
 * Write with `raft.propose(JSON.stringify({ key: "cart", text: "tea,", ttl: 60_000 }))`, and read with
 * `raft.read("cart")`.
 */
import { StateMachine } from "effect-raft"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import { mkdirSync, readdirSync, statSync } from "node:fs"
import { dirname, resolve } from "node:path"
import { Database, metaOf } from "./Database.ts"
import { restore, snapshot } from "./Snapshots.ts"

// SQLite does not support a NUL character in text.
const Text = Schema.String.check(Schema.makeFilter((text) => !text.includes("\0")))
const Append = Schema.Struct({ key: Text, text: Text, ttl: Schema.optional(Schema.Int) })
const decode = Schema.decodeOption(Schema.fromJsonString(Append))

export const openStore = Effect.fnUntraced(function*(directory: string) {
  mkdirSync(directory, { recursive: true, mode: 0o700 })
  const file = resolve(directory, "store.db")
  const db = yield* Effect.acquireRelease(Effect.sync(() => new Database(file)), (db) => Effect.sync(() => db.close()))

  const get = db.prepare("SELECT value FROM entries WHERE key = ?")
  const earliest = db.prepare("SELECT min(expiry) AS expiry FROM entries WHERE expiry IS NOT NULL")
  const expired = db.prepare("SELECT key FROM entries WHERE expiry <= ? ORDER BY expiry, key LIMIT 1000")

  /** Returns the new row, or undefined for a command that is invalid or makes the value too long. */
  const entryAfter = ({ now = 0, payload }: StateMachine.Command) => {
    const command = Option.getOrUndefined(decode(new TextDecoder().decode(payload)))
    if (command === undefined) return undefined
    const { key, text, ttl } = command
    const value = `${get.get(key)?.value ?? ""}${text}`
    return value.length > 1_000_000 ? undefined : { key, value, expiry: ttl === undefined ? null : now + ttl }
  }

  const append = (command: StateMachine.Command) => {
    const entry = entryAfter(command)
    if (entry !== undefined) db.put(entry)
    return entry?.value.length ?? "rejected"
  }

  const sizeOf = (path: string) => statSync(path, { throwIfNoEntry: false })?.size ?? 0

  return StateMachine.onDisk({
    disk: {
      bind: ({ id }) => Effect.sync(() => metaOf(db).log === id ? undefined : db.setAside(id)),
      position: Effect.sync(() => StateMachine.decodePosition(metaOf(db).position)),
      reset: Effect.sync(() => db.setAside())
    },
    apply: (commands) =>
      Effect.sync(() =>
        db.transaction(() => {
          const replies = commands.map(append)
          // A rejected command also advances the position.
          const last = commands.at(-1)
          if (last !== undefined) db.setPosition(last.position)
          return replies
        })
      ),
    read: (key) => Effect.sync(() => get.get(String(key))?.value),
    due: () => Number(earliest.get()?.expiry ?? Infinity),
    wake: (now, _agreed, position) =>
      db.transaction(() => {
        for (const { key } of expired.all(now)) db.remove(String(key))
        db.setPosition(position)
      }),
    snapshot: snapshot(db),
    restore: restore(db),
    keep: () => {
      const { hash } = metaOf(db)
      return { form: "store-1", bytes: () => [Buffer.from(hash)] }
    },
    repair: { discard: Effect.sync(() => db.setAside()) },
    files: {
      paths: [file],
      setAside: () =>
        readdirSync(dirname(file)).map((name) => resolve(dirname(file), name))
          .filter((path) => path.startsWith(`${file}.`)),
      size: () => sizeOf(file) + sizeOf(`${file}-wal`),
      watch: () => Effect.never
    }
  })
})
