/**
 * The commands of a batch, without an object for each.
 *
 * Their payloads stay in the memory of the entries, and a `Command` is made only for those who ask for one. A node
 * keeps thousands of commands, and replaces all of them many times a second. V8 copies each object that outlives a
 * collection, so as objects they made every command a sixth more expensive.
 */
import type * as Context from "effect/Context"
import type * as Effect from "effect/Effect"
import type { Index, Term } from "../../engine/data/LogPosition.ts"
import * as Text from "../../shared/Text.ts"
import type { Command } from "../../StateMachine.ts"
import * as Attachment from "../primitives/attachment.ts"

/** How many numbers each command has. */
const width = 5

export class PackedCommands {
  /** Has the payloads of all commands, in order. */
  readonly bytes: Uint8Array
  /** For each command: where its payload begins and ends, its index, its term and its time. */
  private readonly numbers: Array<number>
  private count = 0

  /** `room` says how many commands there will be at most. Quicker: a list that grows is copied again and again. */
  constructor(bytes: Uint8Array, room: number) {
    this.bytes = bytes
    this.numbers = Array<number>(width * room)
  }

  /** Copies the payloads, with a byte between them, as in the log. */
  static of(commands: ReadonlyArray<Command>): PackedCommands {
    const bytes = new Uint8Array(commands.reduce((sum, { payload }) => sum + payload.length + 1, 0))
    const packed = new PackedCommands(bytes, commands.length)
    let start = 0
    for (const { now = 0, payload, position: { index, term } } of commands) {
      bytes.set(payload, start)
      packed.add(start, start + payload.length, index, term, now)
      start += payload.length + 1
    }
    return packed
  }

  /** Adds a command whose payload stands in the bytes from `start` to `end`, behind that of the command before. */
  add(start: number, end: number, index: Index, term: Term, now: number): void {
    const { numbers } = this
    const at = width * this.count++
    numbers[at] = start
    numbers[at + 1] = end
    numbers[at + 2] = index
    numbers[at + 3] = term
    numbers[at + 4] = now
  }

  get length(): number {
    return this.count
  }

  startOf(place: number): number {
    return this.numbers[width * place] ?? 0
  }

  endOf(place: number): number {
    return this.numbers[width * place + 1] ?? 0
  }

  indexOf(place: number): Index {
    return this.numbers[width * place + 2] ?? 0
  }

  termOf(place: number): Term {
    return this.numbers[width * place + 3] ?? 0
  }

  /** The time of the cluster as of the command; see `Command`. */
  nowOf(place: number): number {
    return this.numbers[width * place + 4] ?? 0
  }

  get(place: number): Command {
    const position = { term: this.termOf(place), index: this.indexOf(place) }
    return { position, payload: this.bytes.subarray(this.startOf(place), this.endOf(place)), now: this.nowOf(place) }
  }

  toArray(): ReadonlyArray<Command> {
    return Array.from({ length: this.length }, (_, place) => this.get(place))
  }

  /** The commands from one place up to another one. */
  slice(from: number, to: number): PackedCommands {
    const part = new PackedCommands(this.bytes, to - from)
    for (let place = from; place < to; place++) {
      part.add(this.startOf(place), this.endOf(place), this.indexOf(place), this.termOf(place), this.nowOf(place))
    }
    return part
  }

  /**
   * Returns the function that decodes the payload at a place. Bytes that are not a text become an empty one.
   *
   * The first call decodes all payloads together with what lies between them, which is three times as quick. That is of
   * use if all of it is ASCII: each byte is then one character.
   */
  decoder(): (place: number) => string {
    const first = this.startOf(0)
    const end = this.endOf(this.length - 1)
    let row: string | undefined
    return (place) => {
      row ??= decode(this.bytes.subarray(first, end))
      return row.length === end - first
        ? row.slice(this.startOf(place) - first, this.endOf(place) - first)
        : decode(this.bytes.subarray(this.startOf(place), this.endOf(place)))
    }
  }
}

const decode = (bytes: Uint8Array): string => {
  try {
    return Text.decode(bytes)
  } catch {
    return ""
  }
}

/** Applies commands like `apply` of a state machine, and may do so within the call. The node then runs the effect. */
export type ApplyPacked = (commands: PackedCommands) => Effect.Effect<ReadonlyArray<unknown>>

/**
 * Makes such a function, for a node with these services. It is attached to the `apply` that it stands for, so that a
 * program that wraps `apply` gets all commands there.
 */
export const applyPacked = Attachment.make<(context: Context.Context<never>) => ApplyPacked>("applyPacked")
