/** Corrupts the newest WAL segment of a stopped node. */
import { Effect, Random } from "effect"
import { readdir } from "node:fs/promises"
import { join } from "node:path"

export type Corruption = "truncate tail" | "truncate anywhere" | "zeroes" | "garbage" | "bit flip"

export const newestSegment = (directory: string) =>
  Effect.promise(async () => {
    const files = (await readdir(directory)).filter((file) => file.endsWith(".wal")).sort()
    return join(directory, files.at(-1) ?? "")
  })

const garbage = Effect.fnUntraced(function*(count: number) {
  const bytes = new Uint8Array(count)
  for (let offset = 0; offset < count; offset++) bytes[offset] = yield* Random.nextIntBetween(0, 255)
  return bytes
})

/** Returns the segment's bytes with the given corruption applied. */
export const corrupt = Effect.fnUntraced(function*(corruption: Corruption, bytes: Buffer) {
  switch (corruption) {
    case "truncate tail":
      // Removes more than the writes that were in flight when the node was killed.
      return bytes.subarray(0, bytes.length - (yield* Random.nextIntBetween(1000, 2000)))
    case "truncate anywhere":
      return bytes.subarray(0, yield* Random.nextIntBetween(0, bytes.length - 1))
    case "zeroes":
      return Buffer.concat([bytes, new Uint8Array(yield* Random.nextIntBetween(1, 9000))])
    case "garbage":
      return Buffer.concat([bytes, yield* garbage(yield* Random.nextIntBetween(1, 9000))])
    case "bit flip": {
      const offset = yield* Random.nextIntBetween(0, Math.floor(bytes.length / 2))
      const copy = Buffer.from(bytes)
      copy.writeUInt8(copy.readUInt8(offset) ^ 0x10, offset)
      return copy
    }
  }
})
