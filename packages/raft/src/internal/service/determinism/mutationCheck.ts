/**
 * Notices functions that change the state they are given, instead of returning a new one.
 *
 * Such a change is in a snapshot that is being written although its entry comes later, and it stays if the command then
 * throws. After a restart the node would have another state than the others. To compare every state takes too long, so
 * this module looks at the first calls of each command and query, while the state is still small.
 */
import * as StreamingEncoder from "../snapshot/streamingEncoder.ts"

/** So many calls of each function are watched. */
const calls = 3

/** The most characters of JSON that a watched state may have, about. */
const mostLength = 8 * 1024

export class MutationCheck {
  private readonly encode: (state: unknown) => Iterable<Uint8Array>
  private readonly watched = new Map<string, number>()

  /** `encode` gives the same bytes for the same state. */
  constructor(encode: (state: unknown) => Iterable<Uint8Array>) {
    this.encode = encode
  }

  /**
   * Call it before the function `name` gets the state. Returns a function that tells whether the state has changed
   * since; undefined if nobody watches this call.
   */
  watch(name: string, state: unknown): (() => boolean) | undefined {
    const count = this.watched.get(name) ?? 0
    if (count >= calls) return undefined
    this.watched.set(name, count + 1)
    if (StreamingEncoder.lengthOf(state, mostLength) >= mostLength) return undefined
    const before = this.textOf(state)
    return () => this.textOf(state) !== before
  }

  private textOf(state: unknown): string {
    try {
      return [...this.encode(state)].map((piece) => piece.join()).join()
    } catch {
      return "a state that no snapshot can hold"
    }
  }
}
