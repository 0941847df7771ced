/**
 * Preallocates WAL space by writing zeros after the records. Overwriting the zeros neither grows the file nor allocates
 * blocks, so `fdatasync` has no metadata to write.
 *
 * When the preallocated space runs out, more zeros are written with the next batch. The zeros need no cleanup after a
 * crash.
 */

export interface Allocation {
  /** The offset of the batch. */
  readonly end: number
  /** The size of the file. */
  readonly reserved: number
  readonly options: { readonly segmentBytes: number }
}

/** The maximum and minimum number of bytes to preallocate. */
const maxBytes = 512 * 1024
const minBytes = 16 * 1024
/** Larger batches skip preallocation, which would cost more than it saves. */
const maxBatchBytes = maxBytes / 2
export const block = 4096
const zeros = Buffer.alloc(maxBytes)

/** Returns the zeros to write after a batch of `size` bytes. A small file gets fewer zeros. */
export const padding = ({ end, options, reserved }: Allocation, size: number): Uint8Array => {
  const after = end + size
  if (after <= reserved || size > maxBatchBytes) return none
  const step = Math.min(maxBytes - block, Math.max(minBytes, after))
  const stop = Math.min(options.segmentBytes, Math.ceil((after + step) / block) * block)
  return stop <= after ? none : zeros.subarray(0, stop - after)
}

const none = zeros.subarray(0, 0)
