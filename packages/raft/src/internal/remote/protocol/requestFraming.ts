/**
 * Carries requests and responses as notes of a transport. This is the member's side; `noteEndpoints` is the client's.
 *
 *     number 4 │ text
 *
 * The client numbers its requests, and a response repeats the number of its request.
 */
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import * as Text from "../../../shared/Text.ts"
import type { Notes } from "../../../Transport.ts"

const numberBytes = 4

export const encode = (number: number, text: string): Uint8Array => {
  const body = Text.encode(text)
  const note = new Uint8Array(numberBytes + body.length)
  new DataView(note.buffer).setUint32(0, number)
  note.set(body, numberBytes)
  return note
}

export const decode = (note: Uint8Array): readonly [number: number, text: string] | undefined => {
  try {
    return [new DataView(note.buffer, note.byteOffset).getUint32(0), Text.decode(note.subarray(numberBytes))]
  } catch {
    return undefined
  }
}

/** Answers the requests that arrive, until the scope closes. `answer` limits how many it works on. */
export const serve = Effect.fnUntraced(function*(notes: Notes, answer: (request: string) => Effect.Effect<string>) {
  const fibers = yield* FiberSet.make()
  const run = yield* FiberSet.runtime(fibers)()
  notes.listen((note, from) => {
    const request = decode(note)
    if (request === undefined) return
    const [number, text] = request
    run(Effect.map(answer(text), (response) => void notes.send(from, encode(number, response))))
  })
})
