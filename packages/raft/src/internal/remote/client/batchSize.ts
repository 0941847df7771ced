/** Decides how many calls a request carries. */
import { fitting } from "../../primitives/batchLimits.ts"
import { maxCalls } from "../protocol/clientMessages.ts"
import type { Failure } from "./failover.ts"

interface Sized {
  /** About how many bytes the call has. */
  readonly size: number
}

const sizeOf = ({ size }: Sized): number => size

/** How many bytes the calls of one request have at most, unless a single one has more. */
const maxRequestBytes = 512 * 1024

export class BatchSize {
  private maxBytes = maxRequestBytes
  private maxCount = maxCalls

  /** Returns the first calls that fit into a request: at least one, if there is any. */
  first<A extends Sized>(calls: ReadonlyArray<A>): ReadonlyArray<A> {
    return fitting(calls, { count: this.maxCount, bytes: this.maxBytes }, sizeOf)
  }

  succeeded(): void {
    this.maxCount = maxCalls
  }

  /** Too many answers at once may be the reason why none has arrived in time. */
  silent(batch: ReadonlyArray<Sized>): void {
    this.maxCount = Math.ceil(batch.length / 2)
  }

  /** A server takes no request of this size. Returns a call that is too large for any request. */
  refused<A extends Sized>(batch: ReadonlyArray<A>): A | undefined {
    // The server keeps its limit, so the client does not try again.
    this.maxBytes = Math.min(this.maxBytes, batch.reduce((sum, { size }) => sum + size, 0) / 2)
    return batch.length === 1 ? batch[0] : undefined
  }
}

/** The error of the caller whose call is too large. */
export const tooLarge = ({ unreachable }: Failure): Error =>
  new Error(`the request is too large: ${unreachable.message}`)
