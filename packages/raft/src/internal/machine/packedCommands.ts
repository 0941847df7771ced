/**
 * A batch of commands, stored without an object per command.
 *
 * Payloads stay in the entries' buffer, and a `Command` is allocated only on demand. A node retains thousands of
 * commands and replaces them all many times a second. V8 copies every object that survives a collection, so one object
 * per command would raise the cost of a command by a sixth.
 */
import type * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { Index, Term } from "../../engine/data/LogPosition.ts"
import * as Text from "../../shared/Text.ts"
import type { Command, StateMachine } from "../../StateMachine.ts"

/** The number of elements of `numbers` per command. */
const width = 5

export class PackedCommands {
  /** The buffer that contains all payloads, in order. */
  readonly bytes: Uint8Array
  /** For each command: the start and end of its payload, its index, its term and its time. */
  private readonly numbers: Array<number>
  private count = 0

  /** `capacity` is the maximum number of commands. Preallocating avoids repeated copies of a growing array. */
  constructor(bytes: Uint8Array, capacity: number) {
    this.bytes = bytes
    this.numbers = Array<number>(width * capacity)
  }

  /** Packs commands by copying their payloads, separated by one byte as in the log. */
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

  /** Adds a command whose payload is `bytes` from `start` to `end`. Payloads must be added in buffer order. */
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

  startOf(i: number): number {
    return this.numbers[width * i] ?? 0
  }

  endOf(i: number): number {
    return this.numbers[width * i + 1] ?? 0
  }

  indexOf(i: number): Index {
    return this.numbers[width * i + 2] ?? 0
  }

  termOf(i: number): Term {
    return this.numbers[width * i + 3] ?? 0
  }

  /** The cluster time of the command; see `Command`. */
  nowOf(i: number): number {
    return this.numbers[width * i + 4] ?? 0
  }

  get(i: number): Command {
    const position = { term: this.termOf(i), index: this.indexOf(i) }
    return { position, payload: this.bytes.subarray(this.startOf(i), this.endOf(i)), now: this.nowOf(i) }
  }

  toArray(): ReadonlyArray<Command> {
    return Array.from({ length: this.length }, (_, i) => this.get(i))
  }

  /** The commands from offset `from` up to, but excluding, offset `to`. */
  slice(from: number, to: number): PackedCommands {
    const part = new PackedCommands(this.bytes, to - from)
    for (let i = from; i < to; i++) {
      part.add(this.startOf(i), this.endOf(i), this.indexOf(i), this.termOf(i), this.nowOf(i))
    }
    return part
  }

  /**
   * Returns a function that decodes the payload of command `i`. Invalid UTF-8 decodes to the empty string.
   *
   * The first call decodes all payloads and the bytes between them in one pass, which is three times faster than
   * decoding each payload. The result is usable only if it is all ASCII, so that each byte is one character.
   */
  decoder(): (i: number) => string {
    const first = this.startOf(0)
    const end = this.endOf(this.length - 1)
    let joined: string | undefined
    return (i) => {
      joined ??= decode(this.bytes.subarray(first, end))
      return joined.length === end - first
        ? joined.slice(this.startOf(i) - first, this.endOf(i) - first)
        : decode(this.bytes.subarray(this.startOf(i), this.endOf(i)))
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

/** An eager variant of `StateMachine.apply`: the call itself may apply the commands, before its effect runs. */
export type ApplyPacked = (commands: PackedCommands) => Effect.Effect<ReadonlyArray<unknown>>

/** The plain `StateMachine.apply` that corresponds to `HostedMachine.applyPacked`. */
export const unpacked =
  (applyIn: (context: Context.Context<never>) => ApplyPacked): StateMachine["Service"]["apply"] => (commands) =>
    Effect.contextWith((context: Context.Context<never>) => applyIn(context)(PackedCommands.of(commands)))
