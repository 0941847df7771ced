/** A deferred statement of a transaction that does the work of many. Its only parameter is a JSON array of items. */
import { sizeOf } from "../../statements/protocol/commandCodec.ts"
import type { Request } from "../../statements/protocol/statement.ts"

const maxBytes = 128 * 1024

export class MergedWrite {
  /** The number of the operation that it follows. */
  readonly after: number
  readonly #template: Request
  readonly #items: Array<string> = []
  #bytes: number

  constructor(template: Request, after: number) {
    this.after = after
    this.#template = template
    this.#bytes = sizeOf(this.request)
  }

  /** Adds an item's JSON, unless the statement could then exceed `room` bytes. */
  tryAdd(item: string, room: number): boolean {
    const bytes = this.#bytes + 3 * item.length + 1
    if (bytes > Math.min(maxBytes, room)) return false
    this.#bytes = bytes
    this.#items.push(item)
    return true
  }

  get request(): Request {
    return { ...this.#template, params: [`[${this.#items.join()}]`] }
  }
}
