/**
 * `TransportTest` cases for the exchange of cluster IDs. `past` supplies a node's cluster ID, `judge` accepts or
 * rejects a peer, and `introduce` resends the ID after a change.
 *
 * The cases are skipped for a transport without `introduce`.
 */
import { assert } from "@effect/vitest"
import type { Past, Peer } from "effect-raft/Transport"
import * as Effect from "effect/Effect"
import { carry, eventually } from "../../../Stage.ts"
import type { Declare } from "./declareCase.ts"
import { large, plainPast, vote } from "./fixtures.ts"

const rejection = "this is another cluster"

export const clusterIdCases = (on: Declare): void => {
  exchangeCases(on)
  checkCases(on)
  recheckCases(on)
}

const exchangeCases = (on: Declare): void => {
  on(
    "Cluster ID",
    "accompanies each message, and appears in the peer metadata",
    Effect.fnUntraced(function*(stage, lacks) {
      const members = yield* Effect.forEach(["a", "b"], (id) => stage.member(id))
      const past = { origin: large, founders: 4_294_967_295 }
      const received: Array<Past | undefined> = []
      const a = yield* stage.join("a", { past: () => past })
      const b = yield* stage.join("b", {}, (_, __, past) => void received.push(past))
      if (a.introduce === undefined) return lacks("introduce")
      for (const actor of [a, b]) yield* actor.setMembers(members)

      yield* carry(a, b, vote("a"))

      assert.deepStrictEqual(plainPast(received[0]), past)
      assert.deepStrictEqual((yield* b.peers).map(({ past }) => plainPast(past)), [past])
      assert.deepStrictEqual((yield* a.peers).map(({ past }) => past), [undefined])
    })
  )

  on(
    "Cluster ID",
    "is resent when it changes, before any later message",
    Effect.fnUntraced(function*(stage, lacks) {
      const members = yield* Effect.forEach(["a", "b"], (id) => stage.member(id))
      let origin = 0
      const received: Array<readonly [term: number, origin: number | undefined]> = []
      const a = yield* stage.join("a", { past: () => ({ origin, founders: 0 }) })
      const b = yield* stage.join("b", { past: () => ({ origin: 0, founders: 0 }) }, ({ message }, _, past) => {
        received.push([message.term, past?.origin])
      })
      if (a.introduce === undefined) return lacks("introduce")
      for (const actor of [a, b]) yield* actor.setMembers(members)

      for (origin = 0; origin < 5; origin++) {
        a.introduce()
        yield* carry(a, b, vote("a", origin))
      }

      assert.deepStrictEqual(received.filter(([term, origin]) => (origin ?? -1) < term), [])
      const [peer] = yield* b.peers
      assert.deepStrictEqual(plainPast(peer?.past), { origin: 4, founders: 0 })
    })
  )
}

const checkCases = (on: Declare): void => {
  on(
    "Validation",
    "is checked by the peer, which receives no messages from a rejected node until it accepts the node",
    Effect.fnUntraced(function*(stage, lacks) {
      const members = yield* Effect.forEach(["a", "b"], (id) => stage.member(id))
      let verdict: string | undefined = rejection
      let judged = 0
      const a = yield* stage.join("a", { past: () => ({ origin: 2, founders: 0 }) })
      const judge = ({ id, past }: Peer) => {
        judged++
        return id === "a" && past?.origin === 2 ? verdict : "the transport reported an unexpected peer"
      }
      const b = yield* stage.join("b", { judge })
      if (a.introduce === undefined) return lacks("introduce")
      for (const actor of [a, b]) yield* actor.setMembers(members)

      yield* eventually("b checks a", () => {
        a.send("b", vote("a"))
        return judged > 2
      })
      assert.deepStrictEqual(b.heard, [])
      verdict = undefined

      yield* carry(a, b, vote("a"))
    })
  )

  on(
    "Validation",
    "is checked with a flag for which side dialled",
    Effect.fnUntraced(function*(stage, lacks) {
      const judged: Array<readonly [by: string, peer: string, isDialled: boolean]> = []
      const judge = (by: string) => ({ id }: Peer, isDialled: boolean): string | undefined => {
        judged.push([by, id, isDialled])
        return undefined
      }
      const a = yield* stage.join("a", { judge: judge("a") })
      const b = yield* stage.join("b", { judge: judge("b") })
      if (a.introduce === undefined) return lacks("introduce")
      yield* a.setMembers([yield* stage.member("b")])

      yield* carry(a, b, vote("a"))

      assert.sameDeepMembers(judged, [["a", "b", true], ["b", "a", false]])
    })
  )
}

const recheckCases = (on: Declare): void => {
  for (const changed of ["a peer's", "the node's own"] as const) {
    on(
      "Validation",
      `is checked again when ${changed} cluster ID changes`,
      Effect.fnUntraced(function*(stage, lacks) {
        const members = yield* Effect.forEach(["a", "b"], (id) => stage.member(id))
        const origins = { a: 0, b: 0 }
        const judge = ({ past }: Peer) => past?.origin === origins.b ? undefined : rejection
        const a = yield* stage.join("a", { past: () => ({ origin: origins.a, founders: 0 }) })
        const b = yield* stage.join("b", { judge, past: () => ({ origin: origins.b, founders: 0 }) })
        if (a.introduce === undefined || b.introduce === undefined) return lacks("introduce")
        for (const actor of [a, b]) yield* actor.setMembers(members)
        yield* carry(a, b, vote("a"))

        if (changed === "a peer's") {
          origins.a = 2
          a.introduce()
        } else {
          origins.b = 2
          b.introduce()
        }

        yield* eventually("a and b are disconnected", () => !a.send("b", vote("a")) && !b.send("a", vote("b")))
      })
    )
  }
}
