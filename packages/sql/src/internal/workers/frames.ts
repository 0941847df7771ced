/**
 * Length-prefixed, structured-clone messages between a node and its worker processes.
 *
 * The pages of a snapshot travel as an attachment: raw bytes that precede their message. Cloning them would allocate
 * three more buffers of their size, and V8 responds to such allocations with major collections.
 *
 *     message      frame length 4 │ clone
 *     attachment   0 4 │ size 4 │ bytes
 */
import { Buffer } from "node:buffer"
import { deserialize, Deserializer, serialize, Serializer } from "node:v8"
import { Attachment } from "../statements/protocol/attachment.ts"

/**
 * The file descriptors of a worker process: two for its main thread, and two for its watchdog. Each pipe has one
 * direction, because on Windows a child's pipes are synchronous, so that a pending read blocks writes.
 */
export const descriptors = { calls: 3, responses: 4, kills: 5, progress: 6 } as const

const lengthBytes = 4
const attachmentHeadBytes = 2 * lengthBytes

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

/** Returns the buffers to write, without copying the attachment. */
export const encodeWith = (message: unknown, { chunks }: Attachment): ReadonlyArray<Uint8Array> => {
  const head = Buffer.alloc(attachmentHeadBytes)
  head.writeUInt32LE(chunks.reduce((sum, { length }) => sum + length, 0), lengthBytes)
  return [head, ...chunks, encode(message)]
}

const decode = <A>(body: Buffer): A => {
  if (isBun) return deserialize(body)
  const deserializer = new Deserializer(body)
  deserializer.readHeader()
  return deserializer.readValue()
}

/** Returns a function that takes the chunks of a byte stream, and calls `onMessage` for each complete frame. */
export const decoder = <A>(onMessage: (message: A, attachment?: Attachment) => void): (chunk: Buffer) => void => {
  let chunks: Array<Buffer> = []
  let size = 0
  let needed = lengthBytes
  let attached: Array<Buffer> | undefined
  /** The number of bytes that the attachment still lacks. */
  let missing = 0
  return (chunk) => {
    chunks.push(chunk)
    size += chunk.length
    if (size < needed) return
    let rest = chunks.length === 1 ? chunk : Buffer.concat(chunks)
    for (;;) {
      if (missing > 0 && rest.length > 0) {
        const part = rest.subarray(0, missing)
        attached?.push(part)
        missing -= part.length
        rest = rest.subarray(part.length)
      }
      const length = rest.length < lengthBytes ? lengthBytes : rest.readUInt32LE()
      needed = length === 0 ? attachmentHeadBytes : length
      if (rest.length < needed) break
      const body = rest.subarray(lengthBytes, needed)
      rest = rest.subarray(needed)
      if (length === 0) {
        attached = []
        missing = body.readUInt32LE()
      } else {
        const attachment = attached && new Attachment(attached)
        attached = undefined
        onMessage(decode(body), attachment)
      }
    }
    chunks = rest.length === 0 ? [] : [rest]
    size = rest.length
  }
}
