/**
 * The ledger in a snapshot. It comes before the state of the state machine.
 *
 *     mark 16 │ size 4 │ ledger, as JSON │ state
 *
 * A snapshot without the mark has no ledger. It was taken before the log held any marks.
 */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import * as Text from "../../../shared/Text.ts"
import { SnapshotUnavailable, SnapshotUnsupported, type StateMachine } from "../../../StateMachine.ts"
import { decode, type Saved, type SessionTable } from "./sessionTable.ts"

/** No snapshot of a state machine begins with these bytes. */
const mark = Uint8Array.of(
  0xf5,
  0x72,
  0x61,
  0x66,
  0x74,
  0xc3,
  0x9e,
  0x01,
  0x8b,
  0x4d,
  0xd7,
  0x2a,
  0xe1,
  0x60,
  0xfe,
  0x93
)
const headBytes = mark.length + 4

const encode = (ledger: SessionTable): Uint8Array => {
  const json = Text.encode(JSON.stringify(ledger.save()))
  const bytes = new Uint8Array(headBytes + json.length)
  bytes.set(mark)
  new DataView(bytes.buffer).setUint32(mark.length, json.length)
  bytes.set(json, headBytes)
  return bytes
}

/** Writes a ledger in small pieces, to compare it with that of other nodes. */
export function* pieces({ sessions, ...others }: Saved): Generator<Uint8Array, void> {
  yield Text.encode(JSON.stringify(others))
  for (let start = 0; start < sessions.length; start += sessionsInPiece) {
    yield Text.encode(JSON.stringify(sessions.slice(start, start + sessionsInPiece)))
  }
}

const sessionsInPiece = 128

const join = (left: Uint8Array, right: Uint8Array): Uint8Array => {
  if (left.length === 0) return right
  const both = new Uint8Array(left.length + right.length)
  both.set(left)
  both.set(right, left.length)
  return both
}

const none = new Uint8Array(0)

type Machine = StateMachine["Service"]

/** Separates the ledger at the beginning of a snapshot from the state behind it. The snapshot arrives in pieces. */
class SnapshotSplitter {
  ledger: Saved | undefined
  private isOver = false
  /** The bytes that have arrived, until the whole ledger is among them. */
  private waiting: Uint8Array = none

  /** Adds a piece, and returns the bytes that belong to the state. */
  push(piece: Uint8Array): Uint8Array {
    if (this.isOver) return piece
    const bytes = join(this.waiting, piece)
    const hasNoLedger = mark.some((byte, place) => place < bytes.length && bytes[place] !== byte)
    const size = headBytes + (bytes.length < headBytes
      ? 0
      : new DataView(bytes.buffer, bytes.byteOffset).getUint32(mark.length))
    if (!hasNoLedger && (bytes.length < headBytes || bytes.length < size)) {
      this.waiting = bytes
      return none
    }
    this.isOver = true
    this.waiting = none
    if (hasNoLedger) return bytes
    this.ledger = decode(JSON.parse(Text.decode(bytes.subarray(headBytes, size))))
    if (this.ledger === undefined) {
      throw new SnapshotUnsupported({
        detail: "a later version of effect-raft wrote the snapshot. Start the node with it"
      })
    }
    return bytes.subarray(size)
  }

  /** The bytes of a snapshot that is too short to have a ledger. They belong to the state. */
  get rest(): Uint8Array {
    return this.waiting
  }
}

/**
 * Takes a snapshot of the state. `head` is the ledger, which stands before the state. It is empty as long as the log
 * has no marks.
 */
export const take = (machine: Machine, ledger: SessionTable): Effect.Effect<Taken> =>
  Effect.suspend(() => {
    if (ledger.isAhead) {
      return Effect.die(new SnapshotUnavailable({ reason: "the state machine waits for another release" }))
    }
    return Effect.map(machine.snapshot, (state) => ({ head: ledger.isEmpty ? none : encode(ledger), state }))
  })

export interface Taken {
  readonly head: Uint8Array
  readonly state: Stream.Stream<Uint8Array>
}

/** Restores the state and the ledger from a snapshot. */
export const restore = <E>(
  machine: Machine,
  ledger: SessionTable,
  snapshot: Stream.Stream<Uint8Array, E>
): Effect.Effect<void, E> =>
  Effect.suspend(() => {
    const splitter = new SnapshotSplitter()
    const state = Stream.concat(
      Stream.map(snapshot, (piece) => splitter.push(piece)),
      Stream.suspend(() => Stream.succeed(splitter.rest))
    )
    const isFilled = (piece: Uint8Array) => piece.length > 0
    return Effect.map(machine.restore(Stream.filter(state, isFilled)), () => ledger.restore(splitter.ledger))
  })
