/**
 * Detects handlers that mutate their state argument instead of returning a new state.
 *
 * A mutation leaks into a snapshot that is still being written for an earlier entry, and it persists if the command
 * then throws. The node would diverge after a restart. Comparing every state is too slow, so only the first calls of
 * each command and query are checked, while the state is still small. A table also detects a mutated row when it
 * stores or removes that row; see `table/indexSet.ts`.
 */
import * as StreamingEncoder from "../../state/snapshot/streamingEncoder.ts"

/** The number of calls checked per handler. */
const checkedCalls = 3

/** The approximate maximum size of a checked state, in JSON characters. */
const maxLength = 8 * 1024

/** Completes a sentence whose subject is a handler. */
export const mutationWarning =
  "mutated its state argument, for example by editing a table's row in place. Return a new state with " +
  "new rows instead, and keep caches in #private fields. Otherwise nodes can diverge"

export class MutationCheck {
  private readonly encode: (state: unknown) => Iterable<Uint8Array>
  private readonly watched = new Map<string, number>()

  /** `encode` must be deterministic. */
  constructor(encode: (state: unknown) => Iterable<Uint8Array>) {
    this.encode = encode
  }

  /**
   * Call this before passing the state to the handler `name`. Returns a function that reports whether the state has
   * been mutated since. Returns undefined instead if this call is not checked.
   */
  watch(name: string, state: unknown): (() => boolean) | undefined {
    const count = this.watched.get(name) ?? 0
    if (count >= checkedCalls) return undefined
    this.watched.set(name, count + 1)
    if (StreamingEncoder.lengthOf(state, maxLength) >= maxLength) return undefined
    const before = this.serialize(state)
    return () => this.serialize(state) !== before
  }

  private serialize(state: unknown): string {
    try {
      return [...this.encode(state)].map((chunk) => chunk.join()).join()
    } catch {
      return "a state that cannot be stored in a snapshot"
    }
  }
}
