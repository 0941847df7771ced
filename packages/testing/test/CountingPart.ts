/** An in-memory part that counts its commands. */
import { Context, Effect, Stream } from "effect"
import { Part } from "effect-raft"

export interface Options {
  readonly isUnprefixed?: boolean
  /** What a command adds to the count. Default: 1. */
  readonly step?: Effect.Effect<number>
  readonly canRepair?: boolean
}

export const command = Buffer.from("#")

export const keyOf = (id: string) => Context.Service<"test/CountingPart", Part.Access>(id)

export const machineOf = ({ canRepair = false, step = Effect.succeed(1) }: Options = {}): Part.Machine => {
  let count = 0
  const encode = () => Buffer.from(`#${count}`)
  return {
    apply: Effect.forEach(() => Effect.map(step, (amount) => count += amount)),
    read: () => Effect.sync(() => count),
    snapshot: Effect.sync(() => Stream.succeed(encode())),
    restore: (bytes) =>
      Effect.map(Stream.runCollect(bytes), (chunks) => void (count = Number(Buffer.concat(chunks).subarray(1)))),
    keep: () => {
      const bytes = encode()
      return { form: "count", bytes: () => [bytes] }
    },
    ...canRepair && { repair: { discard: Effect.sync(() => void (count = 0)) } }
  }
}

export const make = (id: string, options: Options = {}) =>
  Part.make({
    id,
    provides: keyOf(id),
    open: Effect.sync(() => ({
      machine: machineOf(options),
      connect: (client: Part.Access) => Effect.succeed({ client })
    })),
    recognizes: options.isUnprefixed === true ? (bytes) => bytes[0] === command[0] : undefined
  })
