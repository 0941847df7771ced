/** Returns a function that copies bytes into one buffer and returns a view of it, as a loop over `fs.read` does. */
export const makeLender = () => {
  const buffer = new Uint8Array(2 ** 20)
  return (bytes: Uint8Array): Uint8Array => {
    buffer.set(bytes)
    return buffer.subarray(0, bytes.length)
  }
}
