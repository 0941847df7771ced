/**
 * Collects commands as the entries that they will be in the log.
 *
 * Texts wait as one long text, and one call of the encoder serves them all. To encode them one by one would take twice
 * as long. So a command needs no memory of its own, and one copy takes out the whole batch.
 */
import * as Entries from "../../Entries.ts"
import * as Text from "../../shared/Text.ts"
import { mostBytes, type Rows, withRoom } from "./entryFormat.ts"

/** How many bytes the buffer has at first, and how many it keeps at most after a batch that needed more. */
const initialBytes = 16 * 1024
const maxBytesKept = 1024 * 1024

/** About how many characters are encoded together. With more, the memory for what they might take would cost more. */
const mostCharacters = 4 * 1024

const kind = String.fromCharCode(Entries.Kind.command)

export class CommandBuffer {
  private memory = new Uint8Array(initialBytes)
  private size = 0
  /** Texts that are not in the memory yet, each behind the kind of its entry. */
  private texts = ""
  /** Where the entries end. Those of `texts` count as many bytes as characters until they are encoded. */
  private ends: Array<number> = []

  /** How many commands the batch has. */
  get count(): number {
    return this.ends.length
  }

  add(command: Uint8Array | string): void {
    if (typeof command === "string") {
      this.texts += kind + command
      this.ends.push(this.size + this.texts.length)
      if (this.texts.length > mostCharacters) this.encode()
      return
    }
    this.encode()
    this.memory = withRoom(this.memory, this.size, 1 + command.length)
    this.memory[this.size] = Entries.Kind.command
    this.memory.set(command, this.size + 1)
    this.size += 1 + command.length
    this.ends.push(this.size)
  }

  /** Returns the batch, and begins the next one. */
  endBatch(): Rows {
    this.encode()
    const rows = { bytes: this.memory.slice(0, this.size), ends: this.ends }
    if (this.memory.length > maxBytesKept) this.memory = new Uint8Array(initialBytes)
    this.size = 0
    this.ends = []
    return rows
  }

  /** Writes the texts into the memory. */
  private encode(): void {
    const { size: start, texts: { length } } = this
    if (length === 0) return
    this.memory = withRoom(this.memory, start, length * mostBytes)
    this.size += Text.write(this.texts, this.memory, start) ?? 0
    this.texts = ""
    if (this.size > start + length) this.correctEnds(start)
  }

  /** Some characters of the texts from `start` on have taken several bytes. */
  private correctEnds(start: number): void {
    const { ends, memory } = this
    let characters = start
    let at = start
    for (let place = ends.findIndex((end) => end > start); place < ends.length; place++) {
      const end = ends[place] ?? 0
      while (characters < end) {
        const byte = memory[at] ?? 0
        const bytes = byte < 0x80 ? 1 : byte < 0xe0 ? 2 : byte < 0xf0 ? 3 : 4
        // JavaScript counts two characters for each that takes four bytes.
        characters += bytes === 4 ? 2 : 1
        at += bytes
      }
      ends[place] = at
    }
  }
}
