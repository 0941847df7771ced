/** Commands packed into one buffer, which is faster to copy to a worker process than many small buffers. */
import * as Bytes from "effect-raft/shared/Bytes"
export interface PackedCommands {
  /** The end offset of each command in `bytes`. */
  readonly ends: ReadonlyArray<number>
  readonly bytes: Uint8Array
}

export const pack = (commands: ReadonlyArray<Uint8Array>): PackedCommands => {
  let size = 0
  const ends = commands.map(({ length }) => size += length)
  return { ends, bytes: Bytes.concat(commands) }
}

/** Returns the commands as subarrays, without copying. */
export const unpack = ({ bytes, ends }: PackedCommands): ReadonlyArray<Uint8Array> =>
  ends.map((end, offset) => bytes.subarray(ends[offset - 1] ?? 0, end))
