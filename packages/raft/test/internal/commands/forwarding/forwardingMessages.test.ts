import { assert, describe, it } from "@effect/vitest"
import { join, rowOf } from "../../../../src/internal/commands/entryFormat.ts"
import {
  type Commands,
  decode,
  encode,
  type ForwardingMessage
} from "../../../../src/internal/commands/forwarding/forwardingMessages.ts"

describe("forwarded commands", () => {
  const rows = [1, 2].map((number) => rowOf({ numbered: { session: 5, number }, command: Uint8Array.of(number) }))
  const commands: Commands = { _tag: "Commands", session: 5, round: 7, first: 1, last: 2, ...join(rows) }

  const others: ReadonlyArray<ForwardingMessage> = [
    { _tag: "Open", key: Uint8Array.of(1, 2, 3, 4, 5, 6, 7, 8) },
    { _tag: "Taken", session: 5, round: 7, next: 3 },
    { _tag: "Wanted", session: 5, round: 7, next: 3, pause: 50 }
  ]

  it("and their control messages round-trip, and are rejected if truncated", () => {
    for (const message of [commands, ...others]) {
      const encoded = encode(message)
      assert.deepStrictEqual(decode(encoded), message)
      for (let size = 0; size < encoded.length; size++) {
        assert.isUndefined(decode(encoded.subarray(0, size)), `${size} bytes`)
      }
    }
  })

  it("are acknowledged only with valid session IDs and sequence numbers", () => {
    const response = { _tag: "Taken", session: 5, round: 7, next: 3 } as const
    for (const wrong of [0, 1.5, -1, Infinity]) {
      assert.isUndefined(decode(encode({ ...response, session: wrong })))
      assert.isUndefined(decode(encode({ ...response, next: wrong })))
    }
  })

  it("are rejected if they would be unreadable in the log", () => {
    const { bytes, ends } = commands
    const [first = 0, last = 0] = ends
    const wrong: ReadonlyArray<Partial<Commands>> = [
      { bytes: bytes.with(0, 1) },
      { bytes: bytes.with(first, 9) },
      { bytes: Uint8Array.of(...bytes, 0) },
      { ends: [first, first, last] },
      { ends: [first, last + 1] },
      { ends: [] },
      { first: 3 },
      { session: 0 }
    ]
    for (const fields of wrong) assert.isUndefined(decode(encode({ ...commands, ...fields })), JSON.stringify(fields))
  })
})
