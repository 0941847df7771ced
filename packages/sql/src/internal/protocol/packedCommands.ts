/** Commands in one piece of memory. A message to another thread copies that more quickly than many pieces. */
export interface PackedCommands {
  /** Where each command ends in `bytes`. */
  readonly ends: ReadonlyArray<number>
  readonly bytes: Uint8Array
}

export const pack = (commands: ReadonlyArray<Uint8Array>): PackedCommands => {
  let size = 0
  const ends = commands.map(({ length }) => size += length)
  const bytes = new Uint8Array(size)
  commands.forEach((command, place) => bytes.set(command, ends[place - 1] ?? 0))
  return { ends, bytes }
}

/** Returns views of the commands. */
export const unpack = ({ bytes, ends }: PackedCommands): ReadonlyArray<Uint8Array> =>
  ends.map((end, place) => bytes.subarray(ends[place - 1] ?? 0, end))
