/** Adaptive limit on the number and size of calls per request. */
import { fitting, hasCapacity } from "../../primitives/batchLimits.ts"
import { maxCalls } from "../protocol/clientMessages.ts"
import type { Failure } from "./failover.ts"

interface Sized {
  /** The approximate size of the call in bytes. */
  readonly size: number
}

const sizeOf = ({ size }: Sized): number => size

/** The maximum total size of the calls in a request, in bytes. A single call may exceed it. */
const maxRequestBytes = 512 * 1024

export class BatchSize {
  private maxBytes = maxRequestBytes
  private maxCount = maxCalls

  /** Returns the leading calls that fit into a request: at least one, unless there are none. */
  first<A extends Sized>(calls: ReadonlyArray<A>): ReadonlyArray<A> {
    return fitting(calls, { count: this.maxCount, bytes: this.maxBytes }, sizeOf)
  }

  /** Whether a request with `count` calls of `bytes` in total has room for another call of `size` bytes. */
  hasRoom(count: number, bytes: number, size: number): boolean {
    return hasCapacity({ count: this.maxCount, bytes: this.maxBytes }, count, bytes, size)
  }

  succeeded(): void {
    this.maxCount = maxCalls
  }

  /** Halves the batch size after a timeout, because the response may have held too many replies. */
  timedOut(batch: ReadonlyArray<Sized>): void {
    this.maxCount = Math.ceil(batch.length / 2)
  }

  /**
   * Lowers the size limit after a server rejected a batch as too large. A batch of one call cannot be split, so that
   * call is returned and must fail.
   */
  rejected<A extends Sized>(batch: ReadonlyArray<A>): A | undefined {
    // The server's limit is fixed, so the client never raises `maxBytes` again.
    this.maxBytes = Math.min(this.maxBytes, batch.reduce((sum, { size }) => sum + size, 0) / 2)
    return batch.length === 1 ? batch[0] : undefined
  }
}

export const tooLarge = ({ unreachable }: Failure): Error =>
  new Error(`the request is too large: ${unreachable.message}`)
