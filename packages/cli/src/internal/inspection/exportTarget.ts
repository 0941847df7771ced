/** Where `effect-raft export` writes: a new file, standard output or a named pipe. */
import * as NewFile from "@effect-raft/storage/NewFile"
import * as Effect from "effect/Effect"
import * as FileSystem from "effect/FileSystem"
import type { PlatformError } from "effect/PlatformError"
import * as Predicate from "effect/Predicate"
import * as Schedule from "effect/Schedule"
import { randomUUID } from "node:crypto"
import { constants, openSync } from "node:fs"
import { Socket } from "node:net"
import { type OutputFailed, Streams, write } from "../console/streams.ts"
import { describeErrno } from "../terminal/errno.ts"
import { escapedLines } from "../terminal/escape.ts"
import { Failure } from "../terminal/failure.ts"
import * as Progress from "../terminal/progress.ts"

type Publish = ReturnType<typeof NewFile.publish>

export interface Target {
  readonly write: (bytes: Uint8Array) => Effect.Effect<void, Failure | OutputFailed>
  readonly finish: Effect.Effect<unknown, Failure | Effect.Error<Publish>, Effect.Services<Publish>>
  /** Describes an export that has stopped halfway. */
  readonly aborted: (reason: string) => Failure
}

const notExported = (code: 1 | 2, reason: string) => new Failure({ code, sentence: `Nothing was exported: ${reason}` })

const incomplete = (reason: string) => new Failure({ code: 1, sentence: `The export is incomplete: ${reason}` })

/** Starts a file that gets its name only in `finish`. Closing the scope before that removes it. */
const newFile = Effect.fnUntraced(function*(file: string) {
  const files = yield* FileSystem.FileSystem
  const exists = notExported(2, `${file} already exists`)
  const orFail = Effect.mapError(({ message, reason }: PlatformError) =>
    notExported(2, `cannot write ${file}: ${describeErrno(reason.cause) ?? message}`)
  )
  if (yield* orFail(files.exists(file))) return yield* exists
  const path = `${file}.partial-${randomUUID().slice(0, 8)}`
  yield* Effect.addFinalizer(() => Effect.ignore(files.remove(path)))
  const draft = yield* orFail(files.open(path, { flag: "wx", mode: 0o600 }))
  const target: Target = {
    write: (bytes) => bytes.length === 0 ? Effect.void : orFail(draft.writeAll(bytes)),
    finish: Effect.filterOrFail(NewFile.publish(path, file), (isPublished) => isPublished, () => exists),
    aborted: (reason) => notExported(1, reason)
  }
  return target
})

const standardOutput = ({ output }: Streams): Target => {
  const decoder = new TextDecoder()
  return {
    write: (bytes) =>
      write(output, output.isTTY === true ? escapedLines(decoder.decode(bytes, { stream: true })) : bytes),
    finish: Effect.void,
    aborted: incomplete
  }
}

/** Polls for a reader, because Ctrl-C could not interrupt a blocking `open` or `write`. */
const namedPipe = Effect.fnUntraced(function*(file: string) {
  const connect = Effect.try(() =>
    new Socket({ fd: openSync(file, constants.O_WRONLY | constants.O_NONBLOCK), readable: false })
      // Each write reports its own error.
      .on("error", () => {})
  ).pipe(
    Effect.retry({
      while: ({ cause }) => Predicate.hasProperty(cause, "code") && cause.code === "ENXIO",
      schedule: Schedule.spaced("50 millis")
    }),
    Effect.mapError(({ cause }) => notExported(2, `cannot write ${file}: ${describeErrno(cause) ?? String(cause)}`))
  )
  const pipe = yield* Progress.during(connect, Effect.succeed(`waiting for a reader of ${file}`))
  yield* Effect.addFinalizer(() => Effect.sync(() => pipe.destroy()))
  const target: Target = {
    write: (bytes) => Effect.mapError(write(pipe, bytes), () => incomplete(`the reader has closed ${file}`)),
    finish: Effect.void,
    aborted: incomplete
  }
  return target
})

export const isStandardOutput = (file: string): boolean => ["-", "/dev/stdout", "/dev/fd/1"].includes(file)

export const open = Effect.fnUntraced(function*(file: string) {
  if (file === "") return yield* notExported(2, "the output must be a file name, or - for standard output")
  if (isStandardOutput(file)) return standardOutput(yield* Streams)
  const files = yield* FileSystem.FileSystem
  const isPipe = yield* Effect.match(files.stat(file), {
    onFailure: () => false,
    onSuccess: ({ type }) => type === "FIFO"
  })
  return isPipe ? yield* namedPipe(file) : yield* newFile(file)
})
