/** `TransportTest` cases for side-channel messages. They are skipped for a transport without `notes`. */
import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { type Actor, carry, eventually } from "../../../Stage.ts"
import type { Declare } from "./declareCase.ts"
import { vote } from "./fixtures.ts"

/** A received side-channel message. */
type Received = readonly [bytes: ReadonlyArray<number>, from: string, isClient: boolean]

const listen = (actor: Actor): ReadonlyArray<Received> => {
  const received: Array<Received> = []
  actor.notes?.listen((note, from, isClient) => void received.push([Array.from(note), from, isClient]))
  return received
}

export const notes = (on: Declare): void => {
  on(
    "Notes",
    "arrive unchanged at any size, alongside Raft messages",
    Effect.fnUntraced(function*(stage, lacks) {
      const [a, b] = yield* stage.company("a", "b")
      const { notes } = a
      if (notes === undefined) return lacks("notes")
      const received = listen(b)

      for (const size of [0, 1, 1000, 200_000]) {
        const sent = Uint8Array.from({ length: size }, (_, index) => index * 31 + size)
        const before = received.length
        yield* eventually(`a side-channel message of ${size} bytes arrives`, () => {
          if (received.length === before) notes.send("b", sent)
          return received.length > before
        })
        assert.deepStrictEqual(received.at(-1), [Array.from(sent), "a", false])
        yield* carry(a, b, vote("a", size))
      }

      assert.isTrue(b.heard.every(({ message }) => message._tag === "VoteReply"))
    })
  )

  on(
    "Notes",
    "are rejected if the recipient is unknown",
    Effect.fnUntraced(function*(stage) {
      const [a] = yield* stage.company("a", "b")

      for (const to of ["nobody", "", "a"]) assert.isFalse(a.notes?.send(to, new Uint8Array(1)) ?? false)
    })
  )

  on(
    "Note limit",
    "are rejected beyond their own limit, which leaves capacity for Raft messages",
    Effect.fnUntraced(function*(stage, lacks) {
      const [a, b] = yield* stage.company("a", "b")
      const { notes } = a
      yield* carry(a, b, vote("a"))
      if (notes === undefined) return lacks("notes")

      const flood = Effect.gen(function*() {
        yield* carry(a, b, vote("a"))
        let sent = 0
        while (sent < 100_000 && notes.send("b", new Uint8Array(10_000))) sent++
        assert.isBelow(sent, 100_000, "`notes.send` accepted 1 GB at once")
        return a.send("b", vote("a", 2))
      })
      // On a busy machine, the connection to node b can time out during `flood`, so retry.
      const isAccepted = yield* Effect.repeat(flood, { until: (hasCapacity) => hasCapacity, times: 5 })
      assert.isTrue(isAccepted, "`send` rejected a Raft message while the queue of notes was full")
      yield* carry(a, b, vote("a", 3))
    })
  )
}
