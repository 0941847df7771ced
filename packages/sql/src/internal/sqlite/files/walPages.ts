/** The pages that a checkpoint must leave in the main file, as read from the WAL itself and not from its index. */
import { Buffer } from "node:buffer"
import { readSync } from "node:fs"
import { crc32 } from "node:zlib"
import { chunkBytes, type Frame } from "./walFile.ts"

export interface PageSet {
  readonly pageSize: number
  /** The page numbers, in ascending order. */
  readonly numbers: Uint32Array
  /** The checksum of the pages' checksums. */
  readonly digest: number
}

/** Deno's `crc32` accepts only arrays of bytes. */
const digestOf = (checksums: Uint32Array): number => crc32(new Uint8Array(checksums.buffer))

/** Whether the main file has these pages. `main` is its descriptor. */
export const hasPages = (main: number, { digest, numbers, pageSize }: PageSet): boolean => {
  const chunk = Buffer.allocUnsafeSlow(chunkBytes)
  const checksums = new Uint32Array(numbers.length)
  for (let at = 0; at < numbers.length;) {
    const first = numbers[at] ?? 0
    // Consecutive pages need only one read.
    let count = 1
    while (numbers[at + count] === first + count && count * pageSize < chunkBytes) count++
    const length = count * pageSize
    if (first === 0 || readSync(main, chunk, 0, length, (first - 1) * pageSize) < length) return false
    for (let start = 0; start < length; start += pageSize) {
      checksums[at++] = crc32(chunk.subarray(start, start + pageSize))
    }
  }
  return digestOf(checksums) === digest
}

/** Summarizes the committed frames of a WAL between two resets, in about 100 bytes per frame. */
export class WalPages {
  readonly #pageSize: number
  readonly #latest = new Map<number, { readonly frame: number; readonly checksum: number }>()
  #highestPage = 0
  /** The page number of each frame. */
  readonly numbers: Array<number> = []

  constructor(pageSize: number) {
    this.#pageSize = pageSize
  }

  readonly add = ({ content, page, pageCount }: Frame): void => {
    this.#latest.set(page, { frame: this.numbers.push(page), checksum: crc32(content) })
    this.#highestPage = Math.max(this.#highestPage, page)
    if (pageCount === 0) return
    // Drop the pages beyond the end of the database, because a checkpoint skips them.
    while (this.#highestPage > pageCount) this.#latest.delete(this.#highestPage--)
  }

  /** Selects pages by their number and by the number of their latest frame. Frames are numbered from 1. */
  select(isSelected: (page: number, frame: number) => boolean): PageSet {
    const selected: Array<number> = []
    this.#latest.forEach(({ frame }, page) => isSelected(page, frame) && selected.push(page))
    const numbers = new Uint32Array(selected).toSorted()
    const digest = digestOf(numbers.map((page) => this.#latest.get(page)?.checksum ?? 0))
    return { pageSize: this.#pageSize, numbers, digest }
  }
}
