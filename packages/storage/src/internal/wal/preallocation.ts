/**
 * Zeros that are written behind the records. A record that overwrites them neither enlarges the file nor needs new
 * blocks, so a data sync has only the record to write.
 *
 * The zeros are written together with a batch when the old ones are used up. They need no cleanup after a crash.
 */

export interface Room {
  /** The position of the batch. */
  readonly end: number
  /** The size of the file. */
  readonly reserved: number
  readonly options: { readonly segmentBytes: number }
}

/** The largest and the smallest number of zeros. */
const most = 512 * 1024
const least = 16 * 1024
/** No zeros follow a larger batch, because they would cost more than they save. */
const largestBatch = most / 2
const block = 4096
const zeros = Buffer.alloc(most)

/** Returns the zeros to write behind a batch of `size` bytes. Short logs get fewer. */
export const ahead = ({ end, options, reserved }: Room, size: number): Uint8Array => {
  const after = end + size
  if (after <= reserved || size > largestBatch) return none
  const step = Math.min(most - block, Math.max(least, after))
  const stop = Math.min(options.segmentBytes, Math.ceil((after + step) / block) * block)
  return stop <= after ? none : zeros.subarray(0, stop - after)
}

const none = zeros.subarray(0, 0)
