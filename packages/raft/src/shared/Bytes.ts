/** Building blocks of the binary formats. */

/** Copies the chunks into a new array. Its buffer holds nothing else, so it can be transferred. */
export const concat = (chunks: ReadonlyArray<Uint8Array>): Uint8Array<ArrayBuffer> => {
  const whole = new Uint8Array(chunks.reduce((sum, chunk) => sum + chunk.length, 0))
  let at = 0
  for (const chunk of chunks) {
    whole.set(chunk, at)
    at += chunk.length
  }
  return whole
}

/** Writes an integer from 0 to 2⁵³ as a varint (LEB128), and returns its end offset. The bounds are not checked. */
export const putVarint = (bytes: Uint8Array, offset: number, value: number): number => {
  let at = offset
  let rest = value
  for (; rest >= 128; rest = Math.floor(rest / 128)) bytes[at++] = rest % 128 + 128
  bytes[at] = rest
  return at + 1
}
