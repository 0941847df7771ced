/**
 * An in-memory disk with one directory, for crash testing. Writes are visible immediately, but only fsynced data is
 * guaranteed to survive a power loss.
 *
 * The disk records every mutating call, so one run yields every possible crash point: `history` holds the state between
 * calls, and `powerLoss` computes what survives of a state. As in the kernel, a file and its directory entry are
 * fsynced separately.
 */
import { Effect, Layer } from "effect"
import { Chance } from "effect-raft/engine"
import type { StorageError } from "effect-raft/Storage"
import { basename } from "node:path"
import { Disk, type OpenMode } from "../src/internal/disk/disk.ts"
import { failed, type File } from "../src/internal/disk/file.ts"
import { MemoryLock } from "./MemoryLock.ts"

/** A mutating call. Files are identified by number, because their names can change. */
export type Call =
  | { readonly _tag: "Create"; readonly name: string; readonly file: number }
  | { readonly _tag: "Write"; readonly file: number; readonly position: number; readonly bytes: Buffer }
  | { readonly _tag: "Truncate"; readonly file: number; readonly size: number }
  | { readonly _tag: "Sync"; readonly file: number }
  | { readonly _tag: "Rename"; readonly from: string; readonly to: string }
  | { readonly _tag: "Remove"; readonly name: string }
  | { readonly _tag: "SyncDirectory" }

export type Content = Extract<Call, { _tag: "Write" | "Truncate" }>
type Naming = Extract<Call, { _tag: "Create" | "Rename" | "Remove" }>

interface Contents {
  readonly visible: Buffer
  readonly durable: Buffer
  readonly pending: ReadonlyArray<Content>
}

type Names = ReadonlyMap<string, number>

/** The contents of a disk. The value is immutable, so copies are free. */
export interface State {
  readonly files: ReadonlyMap<number, Contents>
  readonly visible: Names
  readonly durable: Names
  readonly pending: ReadonlyArray<Naming>
}

const nothing = Buffer.alloc(0)
const blank: State = { files: new Map(), visible: new Map(), durable: new Map(), pending: [] }

const changed = (bytes: Buffer, call: Content): Buffer => {
  const size = call._tag === "Truncate" ? call.size : Math.max(bytes.length, call.position + call.bytes.length)
  const result = Buffer.alloc(size)
  result.set(bytes.subarray(0, size))
  if (call._tag === "Write") result.set(call.bytes, call.position)
  return result
}

const renamed = (names: Names, call: Naming): Names => {
  const result = new Map(names)
  if (call._tag === "Create") result.set(call.name, call.file)
  else if (call._tag === "Remove") result.delete(call.name)
  else {
    const file = names.get(call.from)
    result.delete(call.from)
    if (file !== undefined) result.set(call.to, file)
  }
  return result
}

/**
 * Returns the state after the call. A failed fsync makes nothing durable, and a later fsync does not recover that data.
 */
const after = (state: State, call: Call, isFailing = false): State => {
  switch (call._tag) {
    case "SyncDirectory": {
      return isFailing ? state : { ...state, durable: state.visible, pending: [] }
    }
    case "Write":
    case "Truncate":
    case "Sync": {
      const { durable, pending, visible } = state.files.get(call.file) ?? empty
      const contents = call._tag !== "Sync"
        ? { visible: changed(visible, call), durable, pending: [...pending, call] }
        : { visible, durable: isFailing ? durable : pending.reduce(changed, durable), pending: [] }
      return { ...state, files: new Map(state.files).set(call.file, contents) }
    }
    default: {
      const files = call._tag === "Create" ? new Map(state.files).set(call.file, empty) : state.files
      return { ...state, files, visible: renamed(state.visible, call), pending: [...state.pending, call] }
    }
  }
}

const empty: Contents = { visible: nothing, durable: nothing, pending: [] }

/** A crash model: determines which unsynced data survives a power loss. */
export interface CrashModel {
  readonly keepsSector: () => boolean
  readonly keepsName: () => boolean
  /** Selects the surviving writes of a file, for models that do not treat sectors independently. */
  readonly remains?: (pending: ReadonlyArray<Content>) => ReadonlyArray<Content>
}

/** A seeded random crash model. */
export const randomCrashModel = (seed: number): CrashModel => {
  let state = seed
  const nextBoolean = () => {
    const [value, next] = Chance.draw(state)
    state = next
    return value % 2 === 0
  }
  return { keepsSector: nextBoolean, keepsName: nextBoolean }
}

export const sectorSize = 512

/** Returns the state after a power loss. Sector writes are atomic. */
export const powerLoss = (state: State, model: CrashModel): State => {
  const { remains = (pending) => pending.flatMap(sectors).filter(model.keepsSector) } = model
  const names = state.pending.filter(model.keepsName).reduce(renamed, state.durable)
  const files = new Map<number, Contents>()
  for (const file of names.values()) {
    const { durable, pending } = state.files.get(file) ?? empty
    const bytes = remains(pending).reduce(changed, durable)
    files.set(file, { visible: bytes, durable: bytes, pending: [] })
  }
  return { files, visible: names, durable: names, pending: [] }
}

/** Splits a write into one write per sector. */
export const sectors = (call: Content): ReadonlyArray<Content> => {
  if (call._tag === "Truncate") return [call]
  const parts: Array<Content> = []
  for (let at = call.position; at < call.position + call.bytes.length;) {
    const end = Math.min(call.position + call.bytes.length, (Math.floor(at / sectorSize) + 1) * sectorSize)
    parts.push({ ...call, position: at, bytes: call.bytes.subarray(at - call.position, end - call.position) })
    at = end
  }
  return parts
}

/** An injected failure of a call, which has no effect or performs a partial write. */
export interface Fault {
  readonly code: "EIO" | "ENOSPC"
  readonly isPartly: boolean
}

export class SimulatedDisk {
  readonly calls: Array<Call> = []
  /** The state before each call, and the final state. */
  readonly history: Array<State>
  /** Called before each call to inject a fault. */
  faultAt: (call: Call) => Fault | undefined = () => undefined
  openFiles = 0
  readonly lock = new MemoryLock()
  readonly #keepsHistory: boolean
  #nextFile: number

  /** Long-running tests disable the history of calls and states. */
  constructor(start: State = blank, keepsHistory = true) {
    this.history = [start]
    this.#keepsHistory = keepsHistory
    this.#nextFile = Math.max(0, ...start.files.keys()) + 1
  }

  /** Whether a storage has locked the directory. */
  get isHeld(): boolean {
    return this.lock.isHeld
  }

  get state(): State {
    return this.history[this.history.length - 1] ?? blank
  }

  get names(): ReadonlyArray<string> {
    return [...this.state.visible.keys()].sort()
  }

  bytesOf(name: string): Buffer {
    return this.state.files.get(this.state.visible.get(name) ?? 0)?.visible ?? nothing
  }

  /** Replaces the contents of the disk, to inject a fault. */
  reset(state: State): void {
    this.history[this.history.length - 1] = state
  }

  /** Overwrites durable bytes without recording a call. */
  overwrite(name: string, position: number, bytes: Buffer): void {
    const file = this.state.visible.get(name) ?? 0
    const { durable, pending, visible } = this.state.files.get(file) ?? empty
    const call: Content = { _tag: "Write", file, position, bytes }
    const contents = { durable: changed(durable, call), visible: changed(visible, call), pending }
    this.reset({ ...this.state, files: new Map(this.state.files).set(file, contents) })
  }

  readonly disk: Disk = {
    makeDirectory: () => Effect.succeed(undefined),
    syncDirectory: (path) => this.#make(path, { _tag: "SyncDirectory" }),
    exists: (path) => Effect.sync(() => this.state.visible.has(basename(path))),
    rename: (from, to) => this.#make(to, { _tag: "Rename", from: basename(from), to: basename(to) }),
    link: (_, to) => Effect.fail(failed("link", to, new Error("ENOTSUP"))),
    remove: (path) =>
      Effect.suspend(() =>
        this.state.visible.has(basename(path))
          ? this.#make(path, { _tag: "Remove", name: basename(path) })
          : Effect.fail(failed("remove", path, new Error("ENOENT")))
      ),
    list: () => Effect.sync(() => this.names),
    open: (path, as) => Effect.acquireRelease(this.#open(path, as), () => Effect.sync(() => this.openFiles--))
  }

  /** Provides this disk and its directory lock in place of the real ones. */
  readonly layer: Layer.Layer<never> = Layer.mergeAll(
    Layer.succeed(Disk, this.disk),
    this.lock.layer
  )

  #open(path: string, as: OpenMode): Effect.Effect<File, StorageError> {
    return Effect.suspend(() => {
      const name = basename(path)
      const file = this.state.visible.get(name)
      if (as !== "empty" && file === undefined) return Effect.fail(failed("open", path, new Error("ENOENT")))
      this.openFiles++
      if (as !== "empty") return Effect.succeed(this.#fileAt(path, file ?? 0))
      const number = file ?? this.#nextFile++
      const call: Call = file === undefined
        ? { _tag: "Create", name, file: number }
        : { _tag: "Truncate", file, size: 0 }
      return Effect.as(this.#make(path, call), this.#fileAt(path, number)).pipe(
        Effect.tapError(() => Effect.sync(() => this.openFiles--))
      )
    })
  }

  #fileAt(path: string, file: number): File {
    const visible = () => this.state.files.get(file)?.visible ?? nothing
    const write = (buffers: ReadonlyArray<Uint8Array>, position: number): number | StorageError => {
      const bytes = Buffer.concat(buffers)
      return this.#makeNow(path, { _tag: "Write", file, position, bytes }) ?? bytes.length
    }
    const sync = this.#make(path, { _tag: "Sync", file })
    return {
      path,
      size: Effect.sync(() => visible().length),
      read: (buffer, position) => Effect.sync(() => visible().copy(buffer, 0, Math.min(position, visible().length))),
      write: (buffers, position) =>
        Effect.suspend(() => {
          const written = write(buffers, position)
          return typeof written === "number" ? Effect.succeed(written) : Effect.fail(written)
        }),
      truncate: (size) => this.#make(path, { _tag: "Truncate", file, size }),
      syncData: sync,
      sync,
      onEventLoop: { direct: undefined, write, syncData: () => this.#makeNow(path, { _tag: "Sync", file }) }
    }
  }

  #record(call: Call, state: State): void {
    if (!this.#keepsHistory) return this.reset(state)
    this.calls.push(call)
    this.history.push(state)
  }

  #make(path: string, call: Call): Effect.Effect<void, StorageError> {
    return Effect.suspend(() => {
      const failure = this.#makeNow(path, call)
      return failure === undefined ? Effect.void : Effect.fail(failure)
    })
  }

  /** Performs the call, or returns the injected error. */
  #makeNow(path: string, call: Call): StorageError | undefined {
    const fault = this.faultAt(call)
    if (fault === undefined) {
      this.#record(call, after(this.state, call))
      return undefined
    }
    if (call._tag === "Sync") this.#record(call, after(this.state, call, true))
    if (call._tag === "Write" && fault.isPartly) {
      const part = { ...call, bytes: call.bytes.subarray(0, call.bytes.length >> 1) }
      this.#record(part, after(this.state, part))
    }
    return failed(call._tag, path, Object.assign(new Error(fault.code), { code: fault.code }))
  }
}

/** Returns the state with the contents of one file replaced. */
export const replaced = (state: State, name: string, bytes: Buffer): State => {
  const file = state.visible.get(name) ?? 0
  return { ...state, files: new Map(state.files).set(file, { visible: bytes, durable: bytes, pending: [] }) }
}

/** Returns the state with one file removed. */
export const removed = (state: State, name: string): State => {
  const call: Naming = { _tag: "Remove", name }
  return { ...state, visible: renamed(state.visible, call), durable: renamed(state.durable, call) }
}
