/** Extracts the database from the snapshot of a node, which may also run other services. */
import type { LogReplay } from "effect-raft/integration/LogReplay"
import * as SnapshotSections from "effect-raft/shared/SnapshotSections"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { rmSync } from "node:fs"
import { headBytes, indexIn, isHead } from "../../statements/protocol/snapshotHeader.ts"
import { failed, newerVersion } from "./sqlFileError.ts"
import { type Workspace, writeFile } from "./workspace.ts"

/**
 * Writes the bytes after the header to `file`. Returns the header's index, or undefined for another service's state.
 */
const writeIfDatabase = Effect.fnUntraced(function*<E>(state: Stream.Stream<Uint8Array, E>, file: string) {
  let head = new Uint8Array()
  const withoutHead = (chunk: Uint8Array) => {
    const missing = headBytes - head.length
    if (missing > 0) head = Buffer.concat([head, chunk.subarray(0, missing)])
    return chunk.subarray(missing)
  }
  const mayBeDatabase = () => head.length < headBytes || indexIn(head) !== undefined
  yield* writeFile(file, Stream.takeWhile(Stream.map(state, withoutHead), mayBeDatabase))
  const index = indexIn(head)
  if (index === undefined) rmSync(file)
  return index === undefined && isHead(head) ? yield* newerVersion("the snapshot") : index
})

/**
 * Writes the snapshot's database to `file`, and returns the index of its last command. Returns undefined, and creates
 * no file, if the snapshot has no database.
 */
export const extract = <E>(
  { step }: Workspace,
  replay: LogReplay,
  snapshot: Stream.Stream<Uint8Array, E>,
  file: string
) =>
  Effect.gen(function*() {
    const opened = yield* SnapshotSections.open(replay.state(snapshot))
    for (const { bytes } of opened._tag === "Single" ? [opened] : opened.sections) {
      const index = yield* writeIfDatabase(bytes, file)
      if (index !== undefined) return index
    }
    return undefined
  }).pipe(Effect.scoped, Effect.catchDefect(failed), (work) => step("reading the snapshot", work, file))
