/**
 * The disk of one simulated machine: the storage tests' `SimulatedDisk`, extended with latency, stalls, I/O errors and
 * running out of space.
 *
 * It also adds short writes, and power losses that keep a prefix of the pending bytes instead of whole sectors.
 */
import { Effect, Layer, type Scope } from "effect"
import type { StorageError } from "effect-raft/Storage"
import { basename } from "node:path"
import { Disk, type OpenMode } from "../../packages/storage/src/internal/disk/disk.ts"
import { failed, type File } from "../../packages/storage/src/internal/disk/file.ts"
import {
  type Content,
  powerLoss,
  sectors,
  sectorSize,
  SimulatedDisk
} from "../../packages/storage/test/SimulatedDisk.ts"
import type { SeededRandom } from "./SeededRandom.ts"

/** The kinds of disk calls that a fault can target. */
export type Operation = "read" | "write" | "sync" | "name"

/** A scheduled error: after `left` more calls of this kind, the next one fails. */
interface Failure {
  readonly operation: Operation
  readonly code: "EIO"
  left: number
}

/** Selects the unsynced writes that survive a power loss: none, all, a prefix of the bytes, or random sectors. */
const remains = (pending: ReadonlyArray<Content>, random: SeededRandom): ReadonlyArray<Content> => {
  const choice = random.between(0, 3)
  if (choice === 0) return []
  if (choice === 1) return pending
  if (choice === 2) {
    const count = random.between(0, pending.length)
    const next = pending[count]
    if (next === undefined || next._tag === "Truncate") return pending.slice(0, count)
    return [...pending.slice(0, count), {
      ...next,
      bytes: next.bytes.subarray(0, random.between(0, next.bytes.length))
    }]
  }
  const kept = new Map<number, boolean>()
  const isKept = (index: number): boolean => {
    const survives = kept.get(index) ?? random.happens(0.5)
    kept.set(index, survives)
    return survives
  }
  return pending.flatMap(sectors)
    .filter((call) => call._tag === "Truncate" || isKept(Math.floor(call.position / sectorSize)))
}

export class FaultyDisk {
  readonly #random: SeededRandom
  readonly #simulated = new SimulatedDisk(undefined, false)
  #failures: Array<Failure> = []
  /** A scheduled power loss, after `left` more calls. */
  #untilCrash: { left: number; readonly onCrash: () => void } | undefined
  /** The names of the open files, as they were when opened. */
  open: Array<string> = []
  calls = 0
  /** The number of injected failures. */
  failed = 0
  /** The maximum duration of a call, in milliseconds. */
  latency = 0
  isStalled = false
  isFull = false
  isUnreadable = false
  /** Whether fsync takes effect for a file. If it does not, the tests must find a violation. */
  syncs: (name: string) => boolean = () => true

  constructor(random: SeededRandom) {
    this.#random = random
  }

  /** Simulates a process kill. Unsynced data is kept. */
  killed(): void {
    this.#simulated.lock.isHeld = false
    this.open = []
    this.#untilCrash = undefined
  }

  /** Simulates a power loss. Unsynced data may or may not survive. */
  powerLoss(): void {
    this.killed()
    const choice = {
      keepsName: () => this.#random.happens(0.5),
      keepsSector: () => true,
      remains: (pending: ReadonlyArray<Content>) => remains(pending, this.#random)
    }
    this.#simulated.reset(powerLoss(this.#simulated.state, choice))
  }

  /** After this many more calls, blocks the next call and invokes `onCrash` once. */
  crashAfter(calls: number, onCrash: () => void): void {
    this.#untilCrash = { left: calls, onCrash }
  }

  failAfter(operation: Operation, calls: number): void {
    this.#failures.push({ operation, code: "EIO", left: calls })
  }

  /** Clears all faults. Corruption remains. */
  repair(): void {
    this.latency = 0
    this.isStalled = false
    this.isFull = false
    this.isUnreadable = false
    this.#failures = []
    this.#untilCrash = undefined
  }

  get describe(): string {
    return this.files.map((name) => `${name} ${this.#simulated.bytesOf(name).length}`).join(", ")
  }

  get files(): ReadonlyArray<string> {
    return this.#simulated.names
  }

  /** Corrupts synced data by flipping a bit or overwriting a sector with another. Returns the location. */
  damage(kind: "flip" | "misdirect"): string | undefined {
    const { files, visible } = this.#simulated.state
    const durableOf = (name: string) => files.get(visible.get(name) ?? 0)?.durable ?? Buffer.alloc(0)
    const candidates = this.files.filter((name) => /\.(wal|snapshot)$/.test(name) && durableOf(name).length > 64)
    const name = candidates[this.#random.between(0, candidates.length - 1)]
    if (name === undefined) return undefined
    const durable = durableOf(name)
    const written = durable.findLastIndex((byte) => byte !== 0) + 1
    const end = (name.endsWith(".wal") ? written : durable.length) - 1
    const at = this.#random.between(0, end)
    const length = kind === "flip" ? 1 : Math.min(sectorSize, end - at + 1)
    const from = this.#random.between(0, Math.max(0, durable.length - length))
    const bytes = kind === "flip"
      ? Buffer.of((durable[at] ?? 0) ^ (1 << this.#random.between(0, 7)))
      : Buffer.from(durable.subarray(from, from + length))
    if (bytes.equals(durable.subarray(at, at + length))) return undefined
    this.#simulated.overwrite(name, at, bytes)
    return `${name} at byte ${at}`
  }

  #lastingError(operation: Operation): "EIO" | "ENOSPC" | undefined {
    if (this.isUnreadable && operation === "read") return "EIO"
    return this.isFull && operation === "write" ? "ENOSPC" : undefined
  }

  /** Runs a call with injected delays and faults. Like a system call, it is uninterruptible. */
  #call<A, R>(
    operation: Operation,
    path: string,
    run: Effect.Effect<A, StorageError, R>,
    onFailure: () => Effect.Effect<unknown, StorageError> = () => Effect.void
  ): Effect.Effect<A, StorageError, R> {
    const attempt = Effect.suspend((): Effect.Effect<A, StorageError, R> => {
      this.calls++
      const failure = this.#failures.find((each) => each.operation === operation && each.left-- <= 0)
      if (failure !== undefined) this.#failures = this.#failures.filter((each) => each !== failure)
      const code = failure?.code ?? this.#lastingError(operation)
      if (code === undefined) return run
      this.failed++
      const error = failed(operation, path, Object.assign(new Error(code), { code }))
      return Effect.andThen(Effect.exit(Effect.suspend(onFailure)), Effect.fail(error))
    })
    const isSlow = operation === "sync" || operation === "write"
    const before = Effect.suspend(() => {
      if (this.#untilCrash !== undefined && this.#untilCrash.left-- <= 0) {
        const { onCrash } = this.#untilCrash
        this.#untilCrash = undefined
        onCrash()
        return Effect.never
      }
      const wait = isSlow ? this.#random.between(0, this.latency) : 0
      return wait === 0 ? Effect.void : Effect.sleep(wait)
    })
    const stall = Effect.suspend(() => this.isStalled ? Effect.as(Effect.sleep(10), true) : Effect.succeed(false))
    return Effect.uninterruptible(
      before.pipe(
        Effect.andThen(Effect.repeat(stall, { while: (isStalled) => isStalled })),
        Effect.andThen(attempt)
      )
    )
  }

  /** Fsyncs the named file. A failed fsync makes nothing durable, and a later one does not recover the data. */
  #sync(path: string, name: string, sync: Effect.Effect<void, StorageError>) {
    const isReal = Effect.suspend(() => this.syncs(name) ? sync : Effect.void)
    return this.#call("sync", path, isReal, () => {
      this.#simulated.faultAt = () => ({ code: "EIO", isPartly: false })
      return Effect.ensuring(sync, Effect.sync(() => void (this.#simulated.faultAt = () => undefined)))
    })
  }

  get #disk(): Disk {
    const { disk } = this.#simulated
    return {
      ...disk,
      syncDirectory: (path) => this.#sync(path, "", disk.syncDirectory(path)),
      rename: (from, to) => this.#call("name", to, disk.rename(from, to)),
      remove: (path) =>
        Effect.suspend(() =>
          this.files.includes(basename(path)) ? this.#call("name", path, disk.remove(path)) : disk.remove(path)
        ),
      open: (path, as) =>
        Effect.acquireRelease(this.#open(path, as), () => Effect.sync(() => this.#close(basename(path))))
    }
  }

  #close(name: string): void {
    const index = this.open.indexOf(name)
    if (index >= 0) this.open.splice(index, 1)
  }

  /** Provides the disk and the directory lock. */
  readonly layer: Layer.Layer<never> = Layer.merge(this.#simulated.lock.layer, Layer.succeed(Disk, this.#disk))

  #open(path: string, as: OpenMode): Effect.Effect<File, StorageError, Scope.Scope> {
    return Effect.suspend(() => {
      const name = basename(path)
      const opening = this.#simulated.disk.open(path, as)
      const opened = as === "empty"
        ? this.#call(this.files.includes(name) ? "write" : "name", path, opening)
        : opening
      return Effect.map(opened, (file) => {
        this.open.push(name)
        return this.#faulty(file)
      })
    })
  }

  #faulty(file: File): File {
    const { path } = file
    const sync = this.#sync(path, basename(path), file.sync)
    return {
      path,
      size: file.size,
      read: (buffer, position) => this.#call("read", path, file.read(buffer, position)),
      write: (buffers, position) =>
        Effect.suspend(() => {
          const bytes = Buffer.concat(buffers)
          // Occasionally simulate a short write.
          const taken = bytes.length > 1 && this.#random.happens(0.05)
            ? this.#random.between(1, bytes.length)
            : bytes.length
          const writePrefix = (length: number) => file.write([bytes.subarray(0, length)], position)
          // A failed write still writes a prefix.
          return this.#call("write", path, writePrefix(taken), () => writePrefix(this.#random.between(0, taken)))
        }),
      truncate: (size) => this.#call("write", path, file.truncate(size)),
      syncData: sync,
      sync,
      onEventLoop: undefined
    }
  }
}
