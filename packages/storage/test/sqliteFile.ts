/** Helpers to open, copy and modify a node's SQLite file. */
import * as SqliteStorage from "@effect-raft/storage/SqliteStorage"
import { assert } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import * as Entries from "effect-raft/Entries"
import { type Identity, type Loaded, Storage } from "effect-raft/Storage"
import { copyFileSync, existsSync } from "node:fs"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { temporaryDirectory } from "../../../test/fixtures/temporaryDirectory.ts"
import { identity } from "./workload.ts"

/** A path in a new directory that is removed when the scope closes. */
export const newFile = Effect.map(temporaryDirectory, (directory) => join(directory, "node.db"))

export type Opened = Storage["Service"] & { readonly loaded: Loaded }

/** Opens the storage, runs `use`, and closes it. */
export const live = <A, E, R>(
  file: string,
  use: (storage: Opened) => Effect.Effect<A, E, R>,
  self: Identity = identity,
  below: Layer.Layer<never> = Layer.empty
) =>
  Effect.scoped(Effect.gen(function*() {
    const layer = SqliteStorage.layer({ file }).pipe(Layer.provide(below))
    const storage = Context.get(yield* Layer.build(Layer.fresh(layer)), Storage)
    return yield* use({ ...storage, loaded: yield* storage.open(self) })
  }))

export const open = (file: string) => live(file, ({ loaded }) => Effect.succeed(loaded))

/** Asserts that each entry has the contents that `holder.ts` wrote. */
export const assertContents = Effect.fnUntraced(function*({ loaded: { log }, read }: Opened) {
  for (let next = log.boundary.index + 1; next <= log.last;) {
    const entries = yield* read(next, log.last, 100_000)
    for (; next <= Entries.last(entries); next++) {
      assert.strictEqual(`${Buffer.from(Entries.payloadAt(entries, next))}`, `entry ${next}`)
    }
  }
  return log.last
})

/** Modifies the database with SQL, as an operator could while no node is running. */
export const change = (file: string, sql: string): void => {
  // An open storage may briefly hold a lock.
  const database = new DatabaseSync(file, { timeout: 10_000 })
  database.exec(sql)
  database.close()
}

export const journalOf = (file: string): string => `${file}-wal`

/** Copies the database and its WAL file byte for byte. */
export const copy = (file: string, to: string): void => {
  for (const name of [String, journalOf]) if (existsSync(name(file))) copyFileSync(name(file), name(to))
}
