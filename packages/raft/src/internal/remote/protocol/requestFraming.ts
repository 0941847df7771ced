/**
 * Frames requests and responses as side-channel messages, and serves them on a member. The client side is
 * `transportEndpoints.ts`.
 *
 *     request number (4 bytes) │ UTF-8 body
 *
 * The client numbers its requests, and each response echoes the number.
 */
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import * as Text from "../../../shared/Text.ts"
import type { Notes } from "../../../Transport.ts"

const numberBytes = 4

export const encode = (number: number, text: string): Uint8Array => {
  const body = Text.encode(text)
  const message = new Uint8Array(numberBytes + body.length)
  new DataView(message.buffer).setUint32(0, number)
  message.set(body, numberBytes)
  return message
}

/**
 * A connection probe, which every version ignores because its body is invalid UTF-8. An empty probe would be unsafe: an
 * older member would read the request number from the next message, and could reject an unrelated request.
 */
export const probe = Uint8Array.of(0, 0, 0, 0, 0xff)

/** Returns undefined for a malformed message or a connection probe. Older clients send empty probes. */
export const decode = (message: Uint8Array): readonly [number: number, text: string] | undefined => {
  // Check the length first, because the underlying buffer may also hold later messages.
  if (message.length < numberBytes) return undefined
  try {
    return [new DataView(message.buffer, message.byteOffset).getUint32(0), Text.decode(message.subarray(numberBytes))]
  } catch {
    return undefined
  }
}

/** Serves incoming requests until the scope closes. `handle` is responsible for limiting concurrency. */
export const serve = Effect.fnUntraced(function*(notes: Notes, handle: (request: string) => Effect.Effect<string>) {
  const fibers = yield* FiberSet.make()
  const run = yield* FiberSet.runtime(fibers)()
  notes.listen((message, from) => {
    const request = decode(message)
    if (request === undefined) return
    const [number, text] = request
    run(Effect.map(handle(text), (response) => void notes.send(from, encode(number, response))))
  })
})
