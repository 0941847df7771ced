/**
 * JSON that arrives piece by piece: finds where values end, so that `JSON.parse` reads them a few at a time.
 *
 * Generators read from it. They yield `"more"` when they need the next piece, and `"pause"` after each portion of work,
 * so that the caller can let others run.
 */
import * as Text from "../../../shared/Text.ts"

export type Reading<A> = Generator<"more" | "pause", A, void>

const quote = 0x22
const comma = 0x2c
const colon = 0x3a
const backslash = 0x5c

const isSpace = (byte: number): boolean => byte === 0x20 || byte === 0x0a || byte === 0x0d || byte === 0x09
const opens = (byte: number): boolean => byte === 0x5b || byte === 0x7b
const closes = (byte: number): boolean => byte === 0x5d || byte === 0x7d

const malformed = (expected: string) => new SyntaxError(`the JSON of a snapshot is malformed: expected ${expected}`)

export class JsonScanner {
  private bytes = new Uint8Array(0)
  /** The bytes from here to `end` have arrived and are not read yet. */
  private start = 0
  private end = 0
  private isComplete = false
  /** `scan` has looked at the bytes up to here. */
  private scanned = 0
  /** How many brackets are open there. */
  private depth = 0
  /** Whether that place is inside a text. */
  private isInText = false
  /** The end of the last whole member that was found; undefined if there is none yet. */
  private whole: number | undefined

  /** Adds the next piece. `undefined` says that there are no more. */
  push(piece: Uint8Array | undefined): void {
    if (piece === undefined) {
      this.isComplete = true
      return
    }
    const length = this.end - this.start
    if (this.end + piece.length > this.bytes.length) {
      const needed = length + piece.length
      const target = 2 * needed > this.bytes.length ? new Uint8Array(2 * needed) : this.bytes
      target.set(this.bytes.subarray(this.start, this.end))
      this.bytes = target
      this.scanned -= this.start
      if (this.whole !== undefined) this.whole -= this.start
      this.start = 0
      this.end = length
    }
    this.bytes.set(piece, this.end)
    this.end += piece.length
  }

  /** Returns the next byte that is no space, without reading it. */
  *peek(): Reading<number> {
    for (;;) {
      while (this.start < this.end) {
        const byte = this.bytes[this.start] ?? 0
        if (!isSpace(byte)) return byte
        this.start++
      }
      if (this.isComplete) throw malformed("more text")
      yield "more"
    }
  }

  /** Tells whether the text goes on with these ASCII characters, without reading them. */
  *startsWith(text: string): Reading<boolean> {
    yield* this.peek()
    while (this.end - this.start < text.length && !this.isComplete) yield "more"
    if (this.end - this.start < text.length) return false
    for (let place = 0; place < text.length; place++) {
      if (this.bytes[this.start + place] !== text.charCodeAt(place)) return false
    }
    return true
  }

  /** Reads one character that must come next, such as a bracket. */
  *expect(...characters: ReadonlyArray<string>): Reading<string> {
    const found = String.fromCharCode(yield* this.peek())
    if (!characters.includes(found)) throw malformed(`${characters.join(" or ")} instead of ${found}`)
    this.skip()
    return found
  }

  /** Checks that only spaces are left. */
  *finish(): Reading<void> {
    for (;;) {
      while (this.start < this.end) {
        if (!isSpace(this.bytes[this.start] ?? 0)) throw malformed("nothing more")
        this.start++
      }
      if (this.isComplete) return
      yield "more"
    }
  }

  /** Reads one value, or one name of an object, and returns its text. */
  *value(): Reading<string> {
    this.rewind()
    while (!this.scan(0)) {
      if (this.isComplete) return this.take(this.end)
      yield "more"
    }
    return this.take(this.scanned)
  }

  /**
   * Reads members of the innermost open bracket, and returns their text: about `least` bytes, or all up to the closing
   * bracket. Returns undefined, and reads nothing, if the next member has more than `most` bytes.
   */
  *members(least: number, most: number): Reading<string | undefined> {
    if (closes(yield* this.peek())) throw malformed("a value after the comma")
    this.rewind()
    while (!this.scan(least)) {
      if (this.isComplete) throw malformed("the end of a value")
      if (this.end - this.start >= most) return this.whole === undefined ? undefined : this.take(this.whole)
      yield "more"
    }
    return this.take(this.scanned)
  }

  /**
   * Scans the innermost open bracket until it closes, or up to the first comma behind `least` bytes. With 0 it also
   * stops at a colon. Returns false if more bytes must arrive first.
   */
  private scan(least: number): boolean {
    const { bytes, end } = this
    while (this.scanned < end) {
      if (this.isInText) {
        if (!this.skipText()) return false
        continue
      }
      const byte = bytes[this.scanned] ?? 0
      if (byte === quote) this.isInText = true
      else if (opens(byte)) this.depth++
      else if (this.depth > 0) {
        if (closes(byte)) this.depth--
      } else if (closes(byte) || (byte === colon && least === 0)) return true
      else if (byte === comma) {
        if (this.scanned - this.start >= least) return true
        this.whole = this.scanned
      }
      this.scanned++
    }
    return false
  }

  /** Scans again from the first byte that is not read yet. */
  private rewind(): void {
    this.scanned = this.start
    this.depth = 0
    this.isInText = false
    this.whole = undefined
  }

  private skip(): void {
    this.start++
    this.rewind()
  }

  private take(until: number): string {
    const text = Text.decode(this.bytes.subarray(this.start, until))
    this.start = until
    this.rewind()
    return text
  }

  /** Moves behind the end of the open text. Returns false if that end has not arrived yet. */
  private skipText(): boolean {
    const found = this.bytes.indexOf(quote, this.scanned)
    if (found < 0 || found >= this.end) {
      this.scanned = this.end
      return false
    }
    let escapes = 0
    while (this.bytes[found - 1 - escapes] === backslash) escapes++
    this.scanned = found + 1
    this.isInText = escapes % 2 === 1
    return true
  }
}
