/**
 * Caches the JSON text of rows. Rows are held weakly, so a replaced row and its text are collected together.
 *
 * All schemas share one budget, and lose their strings together when it is spent. A collected text is not refunded,
 * because a `WeakMap` does not report it.
 */

export interface Limits {
  /** The number of strings. A large `WeakMap` blocks the node whenever it grows. */
  readonly rows: number
  /** The size of all strings, at two bytes for each character. */
  readonly bytes: number
  /** The length of one text, in characters. */
  readonly length: number
}

export const limits: Limits = { rows: 131_072, bytes: 64 * 1024 * 1024, length: 16_384 }

/** The strings of rows under one schema. */
export interface Cache {
  readonly get: (row: object) => string | undefined
  /** Returns false if the text is too long to be cached. */
  readonly add: (row: object, text: string) => boolean
}

export class RowTexts {
  readonly #limits: Limits
  /** The caches that have strings. */
  readonly #filled = new Set<{ texts: WeakMap<object, string> }>()
  #rows = 0
  #bytes = 0

  constructor(limits: Limits) {
    this.#limits = limits
  }

  makeCache(): Cache {
    const own = { texts: new WeakMap<object, string>() }
    return {
      get: (row) => own.texts.get(row),
      add: (row, text) => {
        if (text.length > this.#limits.length) return false
        this.#spend(2 * text.length)
        this.#filled.add(own)
        own.texts.set(row, text)
        return true
      }
    }
  }

  #spend(bytes: number): void {
    this.#rows++
    this.#bytes += bytes
    if (this.#rows <= this.#limits.rows && this.#bytes <= this.#limits.bytes) return
    for (const cache of this.#filled) cache.texts = new WeakMap()
    this.#filled.clear()
    this.#rows = 1
    this.#bytes = bytes
  }
}
