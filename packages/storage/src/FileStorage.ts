/**
 * `Storage` in a directory: append-only log files with checksums, and snapshots. Each write is one record. A batch of
 * writes takes one system call and one data sync.
 *
 * A directory belongs to one node for good, and only one process can use it at a time. `open` removes an incomplete
 * record that a crash left at the end of the log. If a record is damaged, `open` returns the entries before it and
 * reports `damaged`; the first write then removes the damaged part. `open` refuses all other damage and changes
 * nothing. After a failed write the storage refuses all calls, because a system may report a later sync as successful
 * although data is lost.
 *
 * Payloads stay on the disk; memory holds a few numbers for each record. The log is split into files. The storage
 * deletes the oldest files when a snapshot covers their entries.
 *
 * @since 0.1.0
 */
import { Storage, type StorageError } from "effect-raft/Storage"
import * as Config from "effect/Config"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import { resolve } from "node:path"
import { configuredPath } from "./internal/configuredPath.ts"
import * as DirectoryStorage from "./internal/directoryStorage.ts"
import { failed } from "./internal/disk/file.ts"
import type * as FsyncPolicy from "./internal/wal/fsyncPolicy.ts"
import type * as WriteAheadLog from "./internal/wal/writeAheadLog.ts"

/**
 * @category models
 * @since 0.1.0
 */
export interface Options {
  /** The directory. It is created if it does not exist. Two nodes cannot share one. */
  readonly directory: string
  /**
   * The size of the largest record in bytes: one write with all its entries. The storage refuses to write or to read a
   * larger one. 256 MiB by default, from 4 KiB to 1 GiB.
   */
  readonly maxRecordBytes?: number | undefined
  /**
   * How many bytes of a file `open` holds in memory at once, unless one record is larger. 1 MiB by default, from 4 KiB
   * to 1 GiB.
   */
  readonly scanBytes?: number | undefined
  /**
   * The size in bytes at which the storage begins the next log file. A file exceeds it by one batch at most. Only whole
   * files are deleted, so the directory needs up to this much more space than the entries do. 64 MiB by default, from
   * 64 KiB to 1 GiB.
   */
  readonly segmentBytes?: number | undefined
  /**
   * How many bytes of a snapshot are written between two syncs. One sync at the end would delay the writes of the log.
   * 16 MiB by default, from 4 KiB to 1 GiB.
   */
  readonly syncBytes?: number | undefined
  /**
   * How many snapshots stay in the directory, including the current one. The node needs only that one. 1 by default, at
   * most 1000.
   */
  readonly snapshotsKept?: number | undefined
  /**
   * How the storage syncs a batch of up to 512 KiB.
   *
   * - `"event-loop"`: by a blocking call. This has the lowest latency, but nothing else runs in the process meanwhile.
   * - `"thread-pool"`: in the background, so the process continues.
   * - `"adaptive"`, the default: by a blocking call while recent syncs took less than a millisecond on average. Batches
   *   of more than 4 KiB for which hardly anyone waits go to the thread pool. Those are a leader's batches while other
   *   nodes form a majority.
   */
  readonly syncOn?: SyncOn | undefined
  /**
   * Whether to bypass the page cache when writing the log (`O_DIRECT`). This is faster and leaves the cache to others.
   * `true` by default. It has no effect where the system or the file system does not support it.
   */
  readonly isDirect?: boolean | undefined
}

/**
 * How the storage syncs a batch of the log: see `Options`.
 *
 * @category models
 * @since 0.1.0
 */
export type SyncOn = FsyncPolicy.SyncOn

/**
 * @category models
 * @since 0.1.0
 */
export const defaults = {
  maxRecordBytes: 256 * 1024 * 1024,
  scanBytes: 1024 * 1024,
  segmentBytes: 64 * 1024 * 1024,
  syncBytes: 16 * 1024 * 1024,
  snapshotsKept: 1,
  syncOn: "adaptive",
  isDirect: true
} as const

const [kib, gib] = [1024, 1024 * 1024 * 1024]

/** The smallest and the largest value of each number. */
const bounds = {
  maxRecordBytes: [4 * kib, gib],
  scanBytes: [4 * kib, gib],
  segmentBytes: [64 * kib, gib],
  syncBytes: [4 * kib, gib],
  snapshotsKept: [1, 1000]
} as const

const check = (options: Options): Effect.Effect<WriteAheadLog.Options, StorageError> => {
  const refuse = (detail: string) => Effect.fail(failed("configure", options.directory, new Error(detail)))
  if (options.directory === "") return refuse("directory is empty")
  const settings = {
    directory: resolve(options.directory),
    maxRecordBytes: options.maxRecordBytes ?? defaults.maxRecordBytes,
    scanBytes: options.scanBytes ?? defaults.scanBytes,
    segmentBytes: options.segmentBytes ?? defaults.segmentBytes,
    syncBytes: options.syncBytes ?? defaults.syncBytes,
    snapshotsKept: options.snapshotsKept ?? defaults.snapshotsKept,
    syncOn: options.syncOn ?? defaults.syncOn,
    isDirect: options.isDirect ?? defaults.isDirect
  }
  for (const field of ["maxRecordBytes", "scanBytes", "segmentBytes", "syncBytes", "snapshotsKept"] as const) {
    const [smallest, largest] = bounds[field]
    const value = settings[field]
    if (!Number.isInteger(value) || value < smallest || value > largest) {
      return refuse(`${field} is ${value}, but must be a whole number from ${smallest} to ${largest}`)
    }
  }
  return Effect.succeed(settings)
}

/**
 * Makes a storage in the directory. `open` locks it. When the scope closes, the storage cancels a snapshot that is
 * being taken, finishes all other calls, and releases the lock. Fails with `Failed` if an option is invalid.
 *
 * @category constructors
 * @since 0.1.0
 */
export const make = (options: Options): Effect.Effect<Storage["Service"], StorageError, Scope.Scope> =>
  Effect.flatMap(check(options), DirectoryStorage.make)

/**
 * A layer with storage in a directory.
 *
 * @category layers
 * @since 0.1.0
 */
export const layer = (options: Options): Layer.Layer<Storage, StorageError> => Layer.effect(Storage, make(options))

/**
 * The same layer with options from the program's configuration: `layerConfig({ directory:
 * Config.String("DATA_DIRECTORY") })`.
 *
 * @category layers
 * @since 0.1.0
 */
export const layerConfig = (config: Config.Wrap<Options>): Layer.Layer<Storage, StorageError | Config.ConfigError> =>
  Layer.effect(
    Storage,
    Effect.flatMap(
      Config.unwrap(config),
      (options) => make({ ...options, directory: configuredPath(options.directory) })
    )
  )
