/**
 * The interface of an open file, with helpers for short reads and writes: `readAll` and `writeAll` repeat a call until
 * the whole buffer is transferred.
 */
import { Corrupt, Failed, StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import * as ErrorCodes from "../errorCodes.ts"
import { type DirectIo, diskFull } from "./directIo.ts"

export interface File {
  readonly path: string
  readonly size: Effect.Effect<number, StorageError>
  /** Reads some bytes at `position` into `buffer`. Returns 0 at the end of the file. */
  readonly read: (buffer: Uint8Array, position: number) => Effect.Effect<number, StorageError>
  /** Writes a prefix of `buffers` at `position`. Returns the number of bytes written. */
  readonly write: (buffers: ReadonlyArray<Uint8Array>, position: number) => Effect.Effect<number, StorageError>
  readonly truncate: (size: number) => Effect.Effect<void, StorageError>
  /** `fdatasync`: makes the written data durable, with the metadata needed to read it. */
  readonly syncData: Effect.Effect<void, StorageError>
  /** `fsync`: makes data and all metadata durable, including a truncation. */
  readonly sync: Effect.Effect<void, StorageError>
  /** Undefined if the disk does not support blocking calls. */
  readonly onEventLoop: OnEventLoop | undefined
}

/** Blocking calls on a file. They return an error instead of throwing it. */
export interface OnEventLoop {
  /** Direct I/O for appends, if the disk supports it. */
  readonly direct: DirectIo | undefined
  readonly write: (buffers: ReadonlyArray<Uint8Array>, position: number) => number | StorageError
  readonly syncData: () => StorageError | undefined
}

/** Creates a `Failed` storage error. `offset` is the position in the file, if known. */
export const failed = (operation: string, path: string, cause: unknown, offset?: number): StorageError =>
  new StorageError({ reason: new Failed({ operation, path, cause, ...(offset !== undefined && { offset }) }) })

/** Creates a `Corrupt` storage error. */
export const corrupt = (path: string, offset: number, detail: string): StorageError =>
  new StorageError({ reason: new Corrupt({ path, offset, detail }) })

/**
 * Fills `buffer` starting at `position`. Returns the number of bytes read, which is short only at the end of the file.
 */
export const readAll = Effect.fnUntraced(function*(file: File, buffer: Uint8Array, position: number) {
  let done = 0
  while (done < buffer.length) {
    const count = yield* file.read(buffer.subarray(done), position + done)
    if (count === 0) break
    done += count
  }
  return done
})

/**
 * Writes all of `buffers` at `position`. On a full disk, the call still succeeds if the first `minBytes` bytes fit.
 * After an error, it is unknown what was written.
 */
export const writeAll = (
  file: File,
  buffers: ReadonlyArray<Uint8Array>,
  position: number,
  minBytes = Number.POSITIVE_INFINITY
): Effect.Effect<void, StorageError> =>
  Effect.matchEffect(file.write(buffers, position), {
    onFailure: (error) =>
      isFull(error) && sizeOf(buffers) > minBytes
        ? writeAll(file, firstBytes(buffers, minBytes), position, minBytes)
        : Effect.fail(error),
    onSuccess: (count) => {
      const left = count >= minBytes ? [] : withoutFirst(buffers, count)
      if (left.length === 0) return Effect.void
      return count === 0
        ? Effect.fail(failed("write", file.path, diskFull(), position))
        : writeAll(file, left, position + count, minBytes - count)
    }
  })

/** The blocking version of `writeAll`. */
export const writeAllNow = (
  file: File,
  onEventLoop: OnEventLoop,
  buffers: ReadonlyArray<Uint8Array>,
  position: number,
  minBytes: number
): StorageError | undefined => {
  let left = buffers
  for (let at = position; left.length > 0;) {
    const count = onEventLoop.write(left, at)
    const needed = minBytes - (at - position)
    if (typeof count === "number") {
      if (count === 0) return failed("write", file.path, diskFull(), at)
      at += count
      left = count >= needed ? [] : withoutFirst(left, count)
    } else {
      if (!isFull(count) || sizeOf(left) <= needed) return count
      left = firstBytes(left, needed)
    }
  }
  return undefined
}

/** The error code of the operating system, if the error has one. */
export const codeOf = ({ reason }: StorageError): unknown =>
  reason._tag === "Failed" ? ErrorCodes.codeOf(reason.cause) : undefined

/** Whether the disk or the user's quota is full. */
export const isFull = (error: StorageError): boolean => ["ENOSPC", "EDQUOT"].includes(String(codeOf(error)))

const sizeOf = (buffers: ReadonlyArray<Uint8Array>): number => buffers.reduce((sum, { length }) => sum + length, 0)

const firstBytes = (buffers: ReadonlyArray<Uint8Array>, count: number): ReadonlyArray<Uint8Array> => {
  let left = count
  return buffers.flatMap((buffer) => {
    const part = buffer.subarray(0, left)
    left -= part.length
    return part.length === 0 ? [] : [part]
  })
}

const withoutFirst = (buffers: ReadonlyArray<Uint8Array>, count: number): ReadonlyArray<Uint8Array> => {
  let skipped = 0
  let index = 0
  for (let next = buffers[0]; next !== undefined && skipped + next.length <= count; next = buffers[index]) {
    skipped += next.length
    index++
  }
  const partial = buffers[index]
  if (partial === undefined) return []
  return [partial.subarray(count - skipped), ...buffers.slice(index + 1)]
}
