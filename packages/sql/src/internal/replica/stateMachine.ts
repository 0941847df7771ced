/** Lets a node of Raft run a database. */
import * as Text from "effect-raft/shared/Text"
import {
  type Command,
  CommandFailed,
  CommandUnsupported,
  SnapshotUnsupported,
  StateMachine
} from "effect-raft/StateMachine"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Stream from "effect/Stream"
import { createReadStream } from "node:fs"
import { type Sampled, secondOf } from "../database/appliedIndex.ts"
import type { Applied, Batch, Result } from "../database/database.ts"
import type { Copy } from "../database/store.ts"
import { isKnown } from "../protocol/commandCodec.ts"
import { pack } from "../protocol/packedCommands.ts"
import { Pending } from "../workers/applyPipeline.ts"
import type { Replica } from "./replica.ts"

// A snapshot begins with 24 bytes: `RAFTSQL` and the version of the format, and the term and the index of the last
// command in the database. The file of the database follows.

const version = 1
const magic = new TextEncoder().encode("RAFTSQL")

const headBytes = 24

const headOf = ({ index, term }: { readonly term: number; readonly index: number }): Uint8Array => {
  const head = new Uint8Array(headBytes)
  head.set(magic)
  head[magic.length] = version
  const view = new DataView(head.buffer)
  view.setFloat64(8, term)
  view.setFloat64(16, index)
  return head
}

/** Returns the index in the head of a snapshot; undefined if another release has written it. */
const indexIn = (head: Uint8Array): number | undefined => {
  const isOurs = head.length === headBytes && magic.every((byte, place) => head[place] === byte)
  if (!isOurs || head[magic.length] !== version) return undefined
  return new DataView(head.buffer, head.byteOffset).getFloat64(16)
}

const advice = "start this node with the release of @effect-raft/sql that the others have"

/** How many bytes of a copy are read at once. */
const pieceBytes = 256 * 1024

const batchOf = (commands: ReadonlyArray<Command>): Batch => {
  const positions = commands.map(({ position }) => position)
  return {
    terms: positions.map(({ term }) => term),
    indexes: positions.map(({ index }) => index),
    times: commands.map(({ now = 0 }) => now),
    ...pack(commands.map(({ payload }) => payload))
  }
}

const replyOf = (result: Result): unknown => {
  if ("broken" in result) return new CommandFailed({ command: "of another program", defect: new Error(result.broken) })
  if ("unsupported" in result) return new CommandUnsupported({ detail: `a later release wrote the command: ${advice}` })
  return result
}

const bytesOf = (copy: Copy): Stream.Stream<Uint8Array> =>
  "bytes" in copy
    ? Stream.succeed(copy.bytes)
    : Stream.orDie(Stream.fromAsyncIterable<Uint8Array, unknown>(
      createReadStream(copy.file, { highWaterMark: pieceBytes }),
      (error) => error
    ))

const empty = new Uint8Array()

/** A copy of a large database takes long until its first byte can be read. The node must hear that it goes on. */
const patiently = (copying: Effect.Effect<Copy>): Stream.Stream<Uint8Array> =>
  Stream.unwrap(Effect.map(Effect.forkScoped(copying, { startImmediately: true }), (fiber) => {
    const signs = Stream.map(Stream.tick("1 second"), () => empty)
    return Stream.concat(
      Stream.interruptWhen(signs, Fiber.await(fiber)),
      Stream.unwrap(Effect.map(Fiber.join(fiber), bytesOf))
    )
  }))

/** The head of a snapshot says what it contains. If the database has all of it, nothing more is read. */
const receive = Effect.fnUntraced(function*<E>(call: Replica["call"], snapshot: Stream.Stream<Uint8Array, E>) {
  let head = new Uint8Array()
  let isNeeded = true
  const take = Effect.fnUntraced(function*(piece: Uint8Array) {
    const missing = headBytes - head.length
    if (missing === 0) return yield* call("writeRestore", piece)
    head = Buffer.concat([head, piece.subarray(0, missing)])
    if (head.length < headBytes) return
    const index = indexIn(head)
    if (index === undefined) {
      return yield* Effect.die(new SnapshotUnsupported({ detail: `another release wrote it: ${advice}` }))
    }
    isNeeded = yield* call("beginRestore", index)
    if (isNeeded && piece.length > missing) yield* call("writeRestore", piece.subarray(missing))
  })
  yield* snapshot.pipe(Stream.mapEffect(take), Stream.takeWhile(() => isNeeded), Stream.runDrain)
  return isNeeded && head.length === headBytes
})

/** `onChange` hears which tables have changed. */
export const make = (
  { call, onReplaced, pipeline }: Pick<Replica, "call" | "onReplaced" | "pipeline">,
  onChange: (tables: ReadonlyArray<string>) => void
): StateMachine["Service"] => {
  /** The last sample. The commands that are under way take no other one. */
  let last: Sampled | undefined
  /** The index of the last command. A snapshot contains others, and the command behind it is not `Pending`. */
  let newest: number | undefined
  const onApplied = ({ sampled, tables }: Applied) => {
    last = sampled
    if (tables.length > 0) onChange(tables)
  }
  return StateMachine.of({
    apply: (commands) =>
      Effect.suspend(() => {
        const batch = batchOf(commands)
        const before = newest
        newest = batch.indexes.at(-1)
        // The node must hear at once of commands that it cannot apply, and of a sample that it may be asked for.
        const isSampled = last === undefined || secondOf(batch.times.at(-1) ?? 0) > last.second
        if (pipeline === undefined || isSampled || !commands.every(({ payload }) => isKnown(payload))) {
          return Effect.map(call("apply", batch), (applied) => {
            onApplied(applied)
            return applied.results.map(replyOf)
          })
        }
        if (pipeline.failure !== undefined) return Effect.die(new Error(pipeline.failure))
        const applied = pipeline.send(batch, onApplied)
        const replies = batch.indexes.map((index, place) =>
          new Pending(Effect.map(applied, ({ results }) => results[place]), index, batch.indexes[place - 1] ?? before)
        )
        return pipeline.isFull ? Effect.as(applied, replies) : Effect.succeed(replies)
      }),
    // Members compare the last samples of their databases.
    keep: () => {
      if (last === undefined) return undefined
      const { hash, second } = last
      return { form: "sql-1", bytes: () => [Text.encode(`${second} ${hash}`)] }
    },
    // Queries take no turn among the commands. A client asks this one to learn that the node has come far enough.
    read: () => Effect.void,
    snapshot: Effect.map(call("pin"), ({ index, pin, term }) => {
      const copy = patiently(call("copy", pin))
      const head = Stream.succeed(headOf({ term, index }))
      return Stream.ensuring(Stream.concat(head, copy), call("unpin", pin))
    }),
    restore: (snapshot) =>
      Effect.flatMap(receive(call, snapshot), (isNeeded) => {
        if (!isNeeded) return Effect.void
        return Effect.map(call("finishRestore"), (tables) => {
          last = undefined
          onReplaced()
          onChange(tables)
        })
      })
  })
}
