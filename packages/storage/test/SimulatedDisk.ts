/**
 * A directory on a disk in memory. Writes are visible at once. After a power failure, only synced data is certain to be
 * there.
 *
 * The disk records every call that changes something, so that one run shows all moments at which a program can be
 * interrupted: `history` has the disk between its calls, and `powerLoss` returns what is left of one. As in the kernel,
 * a file and its name in the directory are synced separately.
 */
import { Effect, Layer } from "effect"
import { Chance } from "effect-raft/engine"
import type { StorageError } from "effect-raft/Storage"
import { basename } from "node:path"
import { Disk, type Opening } from "../src/internal/disk/disk.ts"
import { failed, type File } from "../src/internal/disk/file.ts"
import { MemoryLock } from "./MemoryLock.ts"

/** A call that changes something. Files are numbered, because their names change. */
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

/** Returns the disk after the call. A failed sync makes nothing durable, and the next sync does not repair that. */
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

/** Decides which unsynced data survives a power failure. */
export interface Luck {
  readonly keepsSector: () => boolean
  readonly keepsName: () => boolean
  /** What is left of the writes to a file, if more than single sectors decide about it. */
  readonly remains?: (pending: ReadonlyArray<Content>) => ReadonlyArray<Content>
}

/** Random decisions from a seed. */
export const lucky = (seed: number): Luck => {
  let state = seed
  const draw = () => {
    const [value, next] = Chance.draw(state)
    state = next
    return value % 2 === 0
  }
  return { keepsSector: draw, keepsName: draw }
}

export const sectorSize = 512

/** Returns the disk after a power failure. A sector is written as a whole or not at all. */
export const powerLoss = (state: State, luck: Luck): State => {
  const { remains = (pending) => pending.flatMap(sectors).filter(luck.keepsSector) } = luck
  const names = state.pending.filter(luck.keepsName).reduce(renamed, state.durable)
  const files = new Map<number, Contents>()
  for (const file of names.values()) {
    const { durable, pending } = state.files.get(file) ?? empty
    const bytes = remains(pending).reduce(changed, durable)
    files.set(file, { visible: bytes, durable: bytes, pending: [] })
  }
  return { files, visible: names, durable: names, pending: [] }
}

/** The sectors of a write, each as a write of its own. */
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

/** The failure of a call. It does nothing, or it writes a part first. */
export interface Fault {
  readonly code: "EIO" | "ENOSPC"
  readonly isPartly: boolean
}

export class SimulatedDisk {
  readonly calls: Array<Call> = []
  /** The state before each of the calls, and the state at the end. */
  readonly history: Array<State>
  /** Decides before each call whether it fails. */
  faultAt: (call: Call) => Fault | undefined = () => undefined
  openFiles = 0
  readonly lock = new MemoryLock()
  readonly #remembers: boolean
  #nextFile: number

  /** Nodes that run for long need a disk that forgets its calls and its former states. */
  constructor(start: State = blank, remembers = true) {
    this.history = [start]
    this.#remembers = remembers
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

  /** Gives the disk other contents, as a fault does. */
  become(state: State): void {
    this.history[this.history.length - 1] = state
  }

  /** Changes bytes that are durable, without a call of the program. */
  overwrite(name: string, position: number, bytes: Buffer): void {
    const file = this.state.visible.get(name) ?? 0
    const { durable, pending, visible } = this.state.files.get(file) ?? empty
    const call: Content = { _tag: "Write", file, position, bytes }
    const contents = { durable: changed(durable, call), visible: changed(visible, call), pending }
    this.become({ ...this.state, files: new Map(this.state.files).set(file, contents) })
  }

  readonly disk: Disk = {
    makeDirectory: () => Effect.succeed(undefined),
    syncDirectory: (path) => this.#make(path, { _tag: "SyncDirectory" }),
    exists: (path) => Effect.sync(() => this.state.visible.has(basename(path))),
    rename: (from, to) => this.#make(to, { _tag: "Rename", from: basename(from), to: basename(to) }),
    remove: (path) =>
      Effect.suspend(() =>
        this.state.visible.has(basename(path))
          ? this.#make(path, { _tag: "Remove", name: basename(path) })
          : Effect.fail(failed("remove", path, new Error("ENOENT")))
      ),
    list: () => Effect.sync(() => this.names),
    open: (path, as) => Effect.acquireRelease(this.#open(path, as), () => Effect.sync(() => this.openFiles--))
  }

  /** The disk with the directory's lock. Programs that run on it do not use the real disk. */
  readonly layer: Layer.Layer<never> = Layer.mergeAll(
    Layer.succeed(Disk, this.disk),
    this.lock.layer
  )

  #open(path: string, as: Opening): Effect.Effect<File, StorageError> {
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

  #note(call: Call, state: State): void {
    if (!this.#remembers) return this.become(state)
    this.calls.push(call)
    this.history.push(state)
  }

  #make(path: string, call: Call): Effect.Effect<void, StorageError> {
    return Effect.suspend(() => {
      const failure = this.#makeNow(path, call)
      return failure === undefined ? Effect.void : Effect.fail(failure)
    })
  }

  /** Makes the call, or fails with the reason. */
  #makeNow(path: string, call: Call): StorageError | undefined {
    const fault = this.faultAt(call)
    if (fault === undefined) {
      this.#note(call, after(this.state, call))
      return undefined
    }
    if (call._tag === "Sync") this.#note(call, after(this.state, call, true))
    if (call._tag === "Write" && fault.isPartly) {
      const part = { ...call, bytes: call.bytes.subarray(0, call.bytes.length >> 1) }
      this.#note(part, after(this.state, part))
    }
    return failed(call._tag, path, Object.assign(new Error(fault.code), { code: fault.code }))
  }
}

/** The disk with other bytes in one of its files. */
export const replaced = (state: State, name: string, bytes: Buffer): State => {
  const file = state.visible.get(name) ?? 0
  return { ...state, files: new Map(state.files).set(file, { visible: bytes, durable: bytes, pending: [] }) }
}

/** The disk without one of its files. */
export const removed = (state: State, name: string): State => {
  const call: Naming = { _tag: "Remove", name }
  return { ...state, visible: renamed(state.visible, call), durable: renamed(state.durable, call) }
}
