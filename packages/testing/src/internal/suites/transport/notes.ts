/** Cases of `TransportTest` for notes. A transport without `notes` passes. */
import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { type Actor, carry, eventually } from "../../../Stage.ts"
import type { Declare } from "./declareCase.ts"
import { vote } from "./fixtures.ts"

/** A note that has arrived. */
type Heard = readonly [bytes: ReadonlyArray<number>, from: string, isClient: boolean]

const listen = (actor: Actor): ReadonlyArray<Heard> => {
  const heard: Array<Heard> = []
  actor.notes?.listen((note, from, isClient) => void heard.push([Array.from(note), from, isClient]))
  return heard
}

export const notes = (on: Declare): void => {
  on(
    "arrive as they were sent, whatever their size, beside the messages",
    Effect.fnUntraced(function*(stage) {
      const [a, b] = yield* stage.company("a", "b")
      const { notes } = a
      if (notes === undefined) return
      const heard = listen(b)

      for (const size of [0, 1, 1000, 200_000]) {
        const sent = Uint8Array.from({ length: size }, (_, place) => place * 31 + size)
        const before = heard.length
        yield* eventually(`a note of ${size} bytes arrives`, () => {
          if (heard.length === before) notes.send("b", sent)
          return heard.length > before
        })
        assert.deepStrictEqual(heard.at(-1), [Array.from(sent), "a", false])
        yield* carry(a, b, vote("a", size))
      }

      assert.isTrue(b.heard.every(({ message }) => message._tag === "VoteReply"))
    })
  )

  on(
    "are refused when they are for nobody",
    Effect.fnUntraced(function*(stage) {
      const [a] = yield* stage.company("a", "b")

      for (const to of ["nobody", "", "a"]) assert.isFalse(a.notes?.send(to, new Uint8Array(1)) ?? false)
    })
  )

  on(
    "are refused past a bound of their own, and leave room for messages",
    Effect.fnUntraced(function*(stage) {
      const [a, b] = yield* stage.company("a", "b")
      const { notes } = a
      yield* carry(a, b, vote("a"))
      if (notes === undefined) return

      const flood = Effect.gen(function*() {
        yield* carry(a, b, vote("a"))
        let sent = 0
        while (sent < 100_000 && notes.send("b", new Uint8Array(10_000))) sent++
        assert.isBelow(sent, 100_000)
        return a.send("b", vote("a", 2))
      })
      // On a busy machine this takes so long that the transport may believe b to be gone.
      assert.isTrue(yield* Effect.repeat(flood, { until: (hasRoom) => hasRoom, times: 5 }))
      yield* carry(a, b, vote("a", 3))
    })
  )
}
