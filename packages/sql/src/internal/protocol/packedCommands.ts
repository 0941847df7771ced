/** Commands packed into one buffer, which is faster to copy to a worker process than many small buffers. */
export interface PackedCommands {
  /** The end offset of each command in `bytes`. */
  readonly ends: ReadonlyArray<number>
  readonly bytes: Uint8Array
}

export const pack = (commands: ReadonlyArray<Uint8Array>): PackedCommands => {
  let size = 0
  const ends = commands.map(({ length }) => size += length)
  const bytes = new Uint8Array(size)
  commands.forEach((command, offset) => bytes.set(command, ends[offset - 1] ?? 0))
  return { ends, bytes }
}

/** Returns the commands as subarrays, without copying. */
export const unpack = ({ bytes, ends }: PackedCommands): ReadonlyArray<Uint8Array> =>
  ends.map((end, offset) => bytes.subarray(ends[offset - 1] ?? 0, end))
