/**
 * Cases of `TransportTest` for what nodes tell each other of their cluster: `past`, `judge` and `introduce`.
 *
 * A transport without `introduce` passes.
 */
import { assert } from "@effect/vitest"
import type { Past, Peer } from "effect-raft/Transport"
import * as Effect from "effect/Effect"
import { carry, eventually } from "../../../Stage.ts"
import type { Declare } from "./declareCase.ts"
import { large, vote } from "./fixtures.ts"

const another = "this is another cluster"

export const identity = (on: Declare): void => {
  telling(on)
  judging(on)
  judgingAgain(on)
}

const telling = (on: Declare): void => {
  on(
    "comes with each message, and is among what peers say of themselves",
    Effect.fnUntraced(function*(stage) {
      const members = yield* Effect.forEach(["a", "b"], (id) => stage.member(id))
      const past = { origin: large, founders: 4_294_967_295 }
      const told: Array<Past | undefined> = []
      const a = yield* stage.join("a", { past: () => past })
      const b = yield* stage.join("b", {}, (_, __, past) => void told.push(past))
      if (a.introduce === undefined) return
      for (const actor of [a, b]) yield* actor.setMembers(members)

      yield* carry(a, b, vote("a"))

      assert.deepStrictEqual(told[0], past)
      assert.deepStrictEqual((yield* b.peers).map(({ past }) => past), [past])
      assert.deepStrictEqual((yield* a.peers).map(({ past }) => past), [undefined])
    })
  )

  on(
    "is told again when it changes, before any message that is sent afterwards",
    Effect.fnUntraced(function*(stage) {
      const members = yield* Effect.forEach(["a", "b"], (id) => stage.member(id))
      let origin = 0
      const told: Array<readonly [term: number, origin: number | undefined]> = []
      const a = yield* stage.join("a", { past: () => ({ origin, founders: 0 }) })
      const b = yield* stage.join("b", { past: () => ({ origin: 0, founders: 0 }) }, ({ message }, _, past) => {
        told.push([message.term, past?.origin])
      })
      if (a.introduce === undefined) return
      for (const actor of [a, b]) yield* actor.setMembers(members)

      for (origin = 0; origin < 5; origin++) {
        a.introduce()
        yield* carry(a, b, vote("a", origin))
      }

      assert.deepStrictEqual(told.filter(([term, origin]) => (origin ?? -1) < term), [])
      const [peer] = yield* b.peers
      assert.deepStrictEqual(peer?.past, { origin: 4, founders: 0 })
    })
  )
}

const judging = (on: Declare): void => {
  on(
    "is judged by the peer, which hears nothing of a node that it refuses until it accepts the node",
    Effect.fnUntraced(function*(stage) {
      const members = yield* Effect.forEach(["a", "b"], (id) => stage.member(id))
      let verdict: string | undefined = another
      let judged = 0
      const a = yield* stage.join("a", { past: () => ({ origin: 2, founders: 0 }) })
      const judge = ({ id, past }: Peer) => {
        judged++
        return id === "a" && past?.origin === 2 ? verdict : "the transport has told something else"
      }
      const b = yield* stage.join("b", { judge })
      if (a.introduce === undefined) return
      for (const actor of [a, b]) yield* actor.setMembers(members)

      yield* eventually("b judges a", () => {
        a.send("b", vote("a"))
        return judged > 2
      })
      assert.deepStrictEqual(b.heard, [])
      verdict = undefined

      yield* carry(a, b, vote("a"))
    })
  )

  on(
    "is judged with a word on who has dialled",
    Effect.fnUntraced(function*(stage) {
      const judged: Array<readonly [by: string, peer: string, isDialled: boolean]> = []
      const judge = (by: string) => ({ id }: Peer, isDialled: boolean): string | undefined => {
        judged.push([by, id, isDialled])
        return undefined
      }
      const [a, b] = [yield* stage.join("a", { judge: judge("a") }), yield* stage.join("b", { judge: judge("b") })]
      if (a.introduce === undefined) return
      yield* a.setMembers([yield* stage.member("b")])

      yield* carry(a, b, vote("a"))

      assert.sameDeepMembers(judged, [["a", "b", true], ["b", "a", false]])
    })
  )
}

const judgingAgain = (on: Declare): void => {
  for (const changed of ["a peer's", "the node's own"] as const) {
    on(
      `is judged again when ${changed} past has changed`,
      Effect.fnUntraced(function*(stage) {
        const members = yield* Effect.forEach(["a", "b"], (id) => stage.member(id))
        const origins = { a: 0, b: 0 }
        const judge = ({ past }: Peer) => past?.origin === origins.b ? undefined : another
        const a = yield* stage.join("a", { past: () => ({ origin: origins.a, founders: 0 }) })
        const b = yield* stage.join("b", { judge, past: () => ({ origin: origins.b, founders: 0 }) })
        if (a.introduce === undefined || b.introduce === undefined) return
        for (const actor of [a, b]) yield* actor.setMembers(members)
        yield* carry(a, b, vote("a"))

        if (changed === "a peer's") {
          origins.a = 2
          a.introduce()
        } else {
          origins.b = 2
          b.introduce()
        }

        yield* eventually("they are not connected", () => !a.send("b", vote("a")) && !b.send("a", vote("b")))
      })
    )
  }
}
