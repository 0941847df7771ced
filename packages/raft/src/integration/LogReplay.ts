/** Log replay for tools that run outside a node. It reads a snapshot and the later entries exactly as a node does. */
import * as Stream from "effect/Stream"
import * as Entries from "../Entries.ts"
import * as Deduplicate from "../internal/commands/sessions/deduplicate.ts"
import { SessionTable } from "../internal/commands/sessions/sessionTable.ts"
import { SnapshotSplitter } from "../internal/commands/sessions/sessionTableSnapshot.ts"
import type { Command } from "../StateMachine.ts"

/**
 * One replay, with its own session table. It starts at the first log entry, or after the snapshot passed to `state`.
 *
 * @category models
 */
export interface LogReplay {
  /**
   * Extracts the state machine's bytes from a snapshot. The session table is restored before the first chunk is
   * emitted. Dies with `SnapshotUnsupported` if a newer version wrote the snapshot.
   */
  readonly state: <E>(snapshot: Stream.Stream<Uint8Array, E>) => Stream.Stream<Uint8Array, E>
  /** Returns the deduplicated commands of the next batch of entries. Throws if an entry has a newer format. */
  readonly commands: (entries: Entries.Entries) => ReadonlyArray<Command>
}

/**
 * Starts a replay.
 *
 * @category constructors
 */
export const make = (): LogReplay => {
  const sessionTable = new SessionTable()
  return {
    state: (snapshot) =>
      Stream.suspend(() => {
        const splitter = new SnapshotSplitter()
        const split = (chunk: Uint8Array) => {
          const hadTable = splitter.sessionTable !== undefined
          const state = splitter.push(chunk)
          if (!hadTable) sessionTable.restore(splitter.sessionTable)
          return state
        }
        return Stream.concat(Stream.map(snapshot, split), Stream.sync(() => splitter.rest))
          .pipe(Stream.filter(({ length }) => length > 0))
      }),
    commands: (entries) => {
      const batches: Array<ReadonlyArray<Command>> = []
      const end = Entries.last(entries)
      for (let next = entries.first; next <= end;) {
        const { commands, last } = Deduplicate.read(Entries.slice(entries, next, end), sessionTable, false)
        batches.push(commands.toArray())
        next = last + 1
      }
      return batches.flat()
    }
  }
}
