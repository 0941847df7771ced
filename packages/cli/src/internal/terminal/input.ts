/** Reads a whole file, or standard input, up to a size limit. */
import * as Realms from "effect-raft/shared/Realms"
import * as Effect from "effect/Effect"
import { Buffer } from "node:buffer"
import type { Readable } from "node:stream"
import { type Failure, nothingChanged } from "./failure.ts"

export interface Format {
  readonly maxBytes: number
  /** The message for a larger input. */
  readonly tooLarge: string
  /** Throws if the bytes are not text. */
  readonly decode: (bytes: Buffer) => string
}

const readAll = async (input: Readable, { maxBytes, tooLarge }: Format): Promise<Buffer> => {
  const chunks: Array<Buffer> = []
  let size = 0
  for await (const chunk of input) {
    chunks.push(chunk)
    size += chunk.length
    if (size > maxBytes) throw new Error(tooLarge)
  }
  return Buffer.concat(chunks)
}

/** Creates a reader. Its error messages refer to the input by `name`. */
export const reader = (format: Format) => (name: string, open: () => Readable): Effect.Effect<string, Failure> =>
  Effect.tryPromise({
    try: async () => format.decode(await readAll(open(), format)),
    catch: (error) => nothingChanged(`cannot read ${name}: ${Realms.messageOf(error)}`)
  })
