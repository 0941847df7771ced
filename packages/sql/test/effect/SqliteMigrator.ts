/** Replaces the migrator of Effect's SQLite driver. */
import { Layer } from "effect"
import * as Migrator from "effect/sql/Migrator"

export * from "effect/sql/Migrator"

export const run = Migrator.make({})

export const layer = (options: Parameters<typeof run>[0]) => Layer.effectDiscard(run(options))
