/** Length-prefixed, structured-clone messages between a node and its worker processes. */
import { Buffer } from "node:buffer"
import { Deserializer, Serializer } from "node:v8"

/** The file descriptors of a worker process: calls in, responses out, and the watchdog's socket. */
export const descriptors = { calls: 3, responses: 4, watchdog: 5 } as const

const lengthBytes = 4

/** Encodes a message as a frame. It avoids `v8.serialize`, with which the received blobs would share one buffer. */
export const encode = (message: unknown): Buffer => {
  const serializer = new Serializer()
  serializer.writeRawBytes(new Uint8Array(lengthBytes))
  serializer.writeHeader()
  serializer.writeValue(message)
  const frame = serializer.releaseBuffer()
  frame.writeUInt32LE(frame.length)
  return frame
}

/** Returns a function that takes the chunks of a byte stream, and calls `onMessage` for each complete frame. */
export const decoder = <A>(onMessage: (message: A) => void): (chunk: Buffer) => void => {
  let chunks: Array<Buffer> = []
  let size = 0
  let needed = lengthBytes
  return (chunk) => {
    chunks.push(chunk)
    size += chunk.length
    if (size < needed) return
    let rest = chunks.length === 1 ? chunk : Buffer.concat(chunks)
    for (;;) {
      needed = rest.length < lengthBytes ? lengthBytes : rest.readUInt32LE()
      if (rest.length < needed) break
      const deserializer = new Deserializer(rest.subarray(lengthBytes, needed))
      rest = rest.subarray(needed)
      deserializer.readHeader()
      onMessage(deserializer.readValue())
    }
    chunks = rest.length === 0 ? [] : [rest]
    size = rest.length
  }
}
