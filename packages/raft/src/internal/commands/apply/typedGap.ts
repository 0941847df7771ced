/**
 * Lets the typed services skip the entries between a command that this version cannot apply and a state that the node
 * has fetched; see `stateFetch.ts`. The session table and the parts process those entries as usual.
 */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import type { Index } from "../../../engine/data/LogPosition.ts"
import * as SnapshotSections from "../../../shared/SnapshotSections.ts"
import { SnapshotUnsupported } from "../../../StateMachine.ts"
import type { TypedState } from "../../machine/applyTarget.ts"
import { PackedCommands } from "../../machine/packedCommands.ts"
import type { Queues } from "../../machine/partSet.ts"
import type { TypedMachine } from "../../machine/typedMachine.ts"
import type { AppliedEntries } from "../changes/changeBuffer.ts"
import { isTypedInLog } from "../changes/typedCommands.ts"
import { SessionTable } from "../sessions/sessionTable.ts"
import * as SessionTableSnapshot from "../sessions/sessionTableSnapshot.ts"

/** Entries that the session table has processed, and their commands that no state machine has applied yet. */
interface Rest extends Pick<AppliedEntries, "runs"> {
  readonly last: Index
  readonly commands: PackedCommands
}

/** Extracts the typed state from a snapshot. Reads the other sections too, because the checksum covers them. */
const typedSection = <E>(snapshot: Stream.Stream<Uint8Array, E>): Stream.Stream<Uint8Array, E> =>
  Stream.unwrap(Effect.map(SnapshotSections.open(snapshot), (opened) => {
    if (opened._tag === "Single") return opened.bytes
    const isTyped = ({ id }: SnapshotSections.Entry) => id === SnapshotSections.typedId
    if (!opened.sections.some(isTyped)) return Stream.die(new SnapshotUnsupported({ detail: "it has no typed state" }))
    return Stream.flatMap(
      Stream.fromIterable(opened.sections),
      (section) => isTyped(section) ? section.bytes : Stream.drain(section.bytes)
    )
  }))

export class TypedGap implements TypedState {
  isSkipping = false
  private rest: Rest | undefined
  private readonly typed: TypedMachine
  private readonly sessionTable: SessionTable
  private readonly queues: Queues | undefined

  constructor(typed: TypedMachine, sessionTable: SessionTable, queues: Queues | undefined) {
    this.typed = typed
    this.sessionTable = sessionTable
    this.queues = queues
  }

  readonly onRolledOut: TypedState["onRolledOut"] = (listener) => this.typed.onRolledOut(listener)

  get snapshot(): Effect.Effect<Stream.Stream<Uint8Array>> {
    return Effect.map(
      SessionTableSnapshot.take(this.typed, this.sessionTable),
      ({ head, state }) => Stream.concat(Stream.succeed(head), state)
    )
  }

  /** Starts to skip if the unsupported command at `offset` is typed, and returns whether it is. */
  openAt({ commands, last, runs }: Rest, offset: number): boolean {
    if (!this.isTyped(commands.get(offset).payload)) return false
    return this.open({ last, runs, commands: commands.slice(offset, commands.length) })
  }

  /** Starts to skip before these commands. */
  open(rest: Rest): true {
    this.rest = rest
    return this.isSkipping = true
  }

  /** Returns the rest of the batch that contained the unsupported command, once. */
  takeRest(): Rest | undefined {
    const { rest } = this
    this.rest = undefined
    return rest
  }

  load<E>(snapshot: Stream.Stream<Uint8Array, E>): Effect.Effect<void, E> {
    const { typed } = this
    // The source's table only supplies the capabilities. This node's table must still deduplicate the parts' commands.
    const table = new SessionTable()
    return Effect.flatMap(
      SessionTableSnapshot.restore({ restore: (bytes) => typed.restore(typedSection(bytes)) }, table, snapshot),
      () => typed.agree?.(table.agreed) ?? Effect.void
    )
  }

  /** Replaces `StateMachine.agree` while skipping, because the typed services already have later capabilities. */
  readonly agree = (agreed: ReadonlyArray<string>): Effect.Effect<void> => Effect.sync(() => this.queues?.agree(agreed))

  withoutTyped(commands: PackedCommands): PackedCommands {
    return PackedCommands.of(commands.toArray().filter(({ payload }) => !this.isTyped(payload)))
  }

  /** Ends the gap, because the log has reached the loaded state or a snapshot has replaced it. */
  close(): void {
    if (!this.isSkipping) return
    this.isSkipping = this.sessionTable.isAhead = false
    this.rest = undefined
  }

  private isTyped(payload: Uint8Array): boolean {
    return isTypedInLog(payload) && this.queues?.owns(payload) !== true
  }
}
