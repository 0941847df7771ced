/** `TransportTest` cases for the bytes that the node keeps after it has sent or received them. */
import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { carry, eventually } from "../../../Stage.ts"
import type { Declare } from "./declareCase.ts"
import { everyKind, plain } from "./fixtures.ts"

export const ownership = (on: Declare): void => {
  on(
    "Ownership",
    "of a message are not changed by sending it, or by later messages",
    Effect.fnUntraced(function*(stage) {
      const [a, b] = yield* stage.company("a", "b")
      const sent = everyKind("a")
      const expected = sent.map(plain)

      const received = yield* Effect.forEach(sent, (envelope) => carry(a, b, envelope))

      assert.deepStrictEqual(sent.map(plain), expected, "a message changed after `send`")
      assert.deepStrictEqual(received.map(plain), expected, "a message changed after `receive`")
    })
  )

  on(
    "Ownership",
    "of a side-channel message are not changed by later ones",
    Effect.fnUntraced(function*(stage, lacks) {
      const [a, b] = yield* stage.company("a", "b")
      const { notes } = a
      if (notes === undefined) return lacks("notes")
      const kept: Array<Uint8Array> = []
      const copies: Array<ReadonlyArray<number>> = []
      b.notes?.listen((note) => {
        kept.push(note)
        copies.push([...note])
      })

      for (let fill = 1; fill <= 10; fill++) {
        yield* eventually(`side-channel message ${fill} arrives`, () => {
          if (copies.some(([first]) => first === fill)) return true
          notes.send("b", new Uint8Array(100).fill(fill))
          return false
        })
      }

      assert.deepStrictEqual(kept.map((note) => [...note]), copies, "a note changed after its delivery")
    })
  )
}
