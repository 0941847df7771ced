/** Length-prefixed, structured-clone messages between a node and its worker processes. */
import { Buffer } from "node:buffer"
import { deserialize, Deserializer, serialize, Serializer } from "node:v8"

/**
 * The file descriptors of a worker process: two for its main thread, and two for its watchdog. Each pipe has one
 * direction, because on Windows a child's pipes are synchronous, so that a pending read blocks writes.
 */
export const descriptors = { calls: 3, responses: 4, kills: 5, progress: 6 } as const

const lengthBytes = 4

/**
 * With V8's `serialize`, the received blobs would share one buffer. Bun's does not have that flaw, and Bun has no
 * `Serializer`.
 */
const isBun = "bun" in process.versions

/** Leaves room for the length. */
const frameOf = (message: unknown): Buffer => {
  if (isBun) return Buffer.concat([new Uint8Array(lengthBytes), serialize(message)])
  const serializer = new Serializer()
  serializer.writeRawBytes(new Uint8Array(lengthBytes))
  serializer.writeHeader()
  serializer.writeValue(message)
  return serializer.releaseBuffer()
}

export const encode = (message: unknown): Buffer => {
  const frame = frameOf(message)
  frame.writeUInt32LE(frame.length)
  return frame
}

const decode = <A>(body: Buffer): A => {
  if (isBun) return deserialize(body)
  const deserializer = new Deserializer(body)
  deserializer.readHeader()
  return deserializer.readValue()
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
      const body = rest.subarray(lengthBytes, needed)
      rest = rest.subarray(needed)
      onMessage(decode(body))
    }
    chunks = rest.length === 0 ? [] : [rest]
    size = rest.length
  }
}
