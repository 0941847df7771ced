/** The layout of a node's data directory. */
import * as FileStorage from "@effect-raft/storage/FileStorage"
import * as OtherLogs from "@effect-raft/storage/shared/OtherLogs"
import * as Volatility from "effect-raft/shared/Volatility"
import { Failed, Storage, StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { existsSync, readdirSync } from "node:fs"
import { join, resolve } from "node:path"
import type { Layers } from "./settings.ts"

export const attempt = <A>(operation: string, path: string, run: () => A): Effect.Effect<A, StorageError> =>
  Effect.try({ try: run, catch: (cause) => new StorageError({ reason: new Failed({ operation, path, cause }) }) })

/** Where a node keeps its log. */
export interface LogLocation {
  /** The data directory. */
  readonly directory: string
  /** The directory of the default storage. */
  readonly path: string
  /** Whether the log ends with the node. */
  readonly isVolatile: boolean
}

const hasFlatLog = (directory: string) =>
  attempt("readdir", directory, () => existsSync(directory) && readdirSync(directory).some(OtherLogs.isLogFile))

/** A log directly in the directory, as `FileStorage` and a restore write it, is used in place. */
export const layoutOf = <E, R>(directory: string, given: Layers<never, never, E, R>["storage"]) =>
  Effect.map(hasFlatLog(directory), (isFlat) => {
    const path = isFlat ? directory : join(directory, "raft")
    const chosen: Layer.Layer<Storage, E | StorageError, R> = typeof given === "function"
      ? given(directory)
      : given ?? FileStorage.layer({ directory: path })
    const absolute = resolve(directory)
    const guarded = Storage.useSync((storage) => {
      const isVolatile = Volatility.isVolatile(storage)
      return { ...OtherLogs.guardNode(storage, absolute, isVolatile), isVolatile }
    })
    const storage: typeof chosen = Layer.provide(Layer.effect(Storage, guarded), chosen)
    const locationsFor = ({ isVolatile = false }: Storage["Service"]) => ({
      log: { directory: absolute, path, isVolatile } satisfies LogLocation,
      // A database that outlived its log would fail the next start.
      database: isVolatile ? ":memory:" : join(directory, "app.db")
    })
    return { storage, locationsFor }
  })
