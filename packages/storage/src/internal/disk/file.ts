/**
 * An open file, and how to read and write all of a buffer. A call may process fewer bytes than asked for: `readAll` and
 * `writeAll` repeat it until everything is done.
 */
import { Failed, StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import * as ErrorCodes from "../errorCodes.ts"
import { type DirectIo, full } from "./directIo.ts"

export interface File {
  readonly path: string
  readonly size: Effect.Effect<number, StorageError>
  /** Reads some bytes at `position` into `buffer`. Returns 0 at the end of the file. */
  readonly read: (buffer: Uint8Array, position: number) => Effect.Effect<number, StorageError>
  /** Writes some of the first bytes at `position`. Returns how many. */
  readonly write: (buffers: ReadonlyArray<Uint8Array>, position: number) => Effect.Effect<number, StorageError>
  readonly truncate: (size: number) => Effect.Effect<void, StorageError>
  /** Makes the written data durable, with the metadata that is needed to read it. */
  readonly syncData: Effect.Effect<void, StorageError>
  /** Makes everything durable, including a smaller size of the file. */
  readonly sync: Effect.Effect<void, StorageError>
  /** Undefined if the disk does not support blocking calls. */
  readonly onEventLoop: OnEventLoop | undefined
}

/** Blocking calls on a file. They return an error instead of throwing it. */
export interface OnEventLoop {
  /** Direct writes at the end of the file, if the disk supports them. */
  readonly direct: DirectIo | undefined
  readonly write: (buffers: ReadonlyArray<Uint8Array>, position: number) => number | StorageError
  readonly syncData: () => StorageError | undefined
}

/** `offset` is the position in the file, if it is known. */
export const failed = (operation: string, path: string, cause: unknown, offset?: number): StorageError =>
  new StorageError({ reason: new Failed({ operation, path, cause, ...(offset !== undefined && { offset }) }) })

/**
 * Fills `buffer` from `position` on. Returns how many bytes were read, which is less than its size only at the end of
 * the file.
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
 * Writes all of `buffers` at `position`, or at least `least` bytes. If the disk has no room for all of them, it
 * writes only `least` bytes. After an error it is unknown what was written.
 */
export const writeAll = (
  file: File,
  buffers: ReadonlyArray<Uint8Array>,
  position: number,
  least = Number.POSITIVE_INFINITY
): Effect.Effect<void, StorageError> =>
  Effect.matchEffect(file.write(buffers, position), {
    onFailure: (error) =>
      isFull(error) && sizeOf(buffers) > least
        ? writeAll(file, firstBytes(buffers, least), position, least)
        : Effect.fail(error),
    onSuccess: (count) => {
      const left = count >= least ? [] : withoutFirst(buffers, count)
      if (left.length === 0) return Effect.void
      return count === 0
        ? Effect.fail(failed("write", file.path, full(), position))
        : writeAll(file, left, position + count, least - count)
    }
  })

/** Does the same by blocking calls. */
export const writeAllNow = (
  file: File,
  onEventLoop: OnEventLoop,
  buffers: ReadonlyArray<Uint8Array>,
  position: number,
  least: number
): StorageError | undefined => {
  let left = buffers
  for (let at = position; left.length > 0;) {
    const count = onEventLoop.write(left, at)
    const needed = least - (at - position)
    if (typeof count === "number") {
      if (count === 0) return failed("write", file.path, full(), at)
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
  let place = 0
  for (let next = buffers[0]; next !== undefined && skipped + next.length <= count; next = buffers[place]) {
    skipped += next.length
    place++
  }
  const partly = buffers[place]
  if (partly === undefined) return []
  return [partly.subarray(count - skipped), ...buffers.slice(place + 1)]
}
