/** A file of receipts. It is a ring that is addressed by the log index, so it needs no cleanup. */
import type * as Effect from "effect/Effect"
import type { Index } from "../../../../engine/data/LogPosition.ts"
import type { ScratchFile, StorageError } from "../../../../Storage.ts"
import type { Result } from "../../../machine/results.ts"
import * as Receipt from "./receipt.ts"

const { receiptBytes } = Receipt

export const slots = 2 ** 18

/** One write covers at most this many entries. */
const maxPending = 1024

const nothing = new DataView(new ArrayBuffer(0))

export class ReceiptRing {
  readonly #file: ScratchFile
  readonly #onFailure: (cause: unknown) => void
  /** The receipts of earlier runs. */
  #stored: DataView
  /** The number of slots that the file has. */
  #length: number
  readonly #pending = new Uint8Array(maxPending * receiptBytes)
  readonly #view = new DataView(this.#pending.buffer)
  #firstSlot = 0
  #count = 0

  constructor(file: ScratchFile, onFailure: (cause: unknown) => void) {
    const { buffer, byteOffset, length } = file.contents
    this.#file = file
    this.#onFailure = onFailure
    this.#stored = new DataView(buffer, byteOffset, length)
    this.#length = Math.ceil(length / receiptBytes)
  }

  /** Finds a receipt of an earlier run. */
  find(index: Index, key: number): Receipt.Receipt | undefined {
    return Receipt.read(this.#stored, index % slots * receiptBytes, key)
  }

  /** Entries must be added in log order. Those in between, which have no receipt, get zeros. */
  add(index: Index, key: number, change: number, result: Result): void {
    const slot = index % slots
    if (slot < this.#firstSlot + this.#count || slot >= this.#firstSlot + maxPending) this.flush()
    if (this.#count === 0) this.#firstSlot = slot
    const offset = slot - this.#firstSlot
    if (offset > this.#count) this.#pending.fill(0, this.#count * receiptBytes, offset * receiptBytes)
    Receipt.write(this.#view, offset * receiptBytes, key, change, result)
    this.#count = offset + 1
  }

  flush(): void {
    const count = this.#count
    if (count === 0) return
    this.#count = 0
    this.#length = Math.max(this.#length, this.#firstSlot + count)
    try {
      this.#file.write(this.#pending.subarray(0, count * receiptBytes), this.#firstSlot * receiptBytes)
    } catch (cause) {
      this.#onFailure(cause)
    }
  }

  /** Overwrites all receipts with zeros. Throws if that fails. */
  clear(): void {
    this.#stored = nothing
    if (this.#length > 0) this.#file.write(new Uint8Array(this.#length * receiptBytes), 0)
  }

  get sync(): Effect.Effect<void, StorageError> {
    return this.#file.sync
  }
}
