/**
 * Tests for authors of a `Transport`, with one case for each promise of the contract.
 *
 * A transport may lose any message. So the cases repeat a message until it arrives. To show that a message does not
 * arrive, they send it together with one that does.
 *
 * @since 0.1.0
 */
import { describe, it } from "@effect/vitest"
import type { LogPosition } from "effect-raft/engine"
import * as Effect from "effect/Effect"
import * as References from "effect/References"
import type * as Scope from "effect/Scope"
import { identity } from "./internal/suites/transport/clusterId.ts"
import type { Declare } from "./internal/suites/transport/declareCase.ts"
import { dialling } from "./internal/suites/transport/dial.ts"
import { delivery, sending, separation } from "./internal/suites/transport/messages.ts"
import { notes } from "./internal/suites/transport/notes.ts"
import { addresses, introductions, restarts } from "./internal/suites/transport/peers.ts"
import { type Place, Stage } from "./Stage.ts"

/**
 * Makes a network for one test. The function that it returns makes the place of a node, and is called once for each
 * name. Several nodes may use a place one after the other.
 *
 * @category models
 * @since 0.1.0
 */
export type MakeNetwork<E> = Effect.Effect<
  (node: LogPosition.NodeId) => Effect.Effect<Place, E, Scope.Scope>,
  E,
  Scope.Scope
>

/**
 * Declares the tests. Each has its own network.
 *
 * @category testing
 * @since 0.1.0
 */
export const suite = <E>(name: string, makeNetwork: MakeNetwork<E>): void => {
  const on: Declare = (sentence, body) =>
    it.live(sentence, () =>
      Effect.orDie(makeNetwork).pipe(
        Effect.flatMap((place) => body(new Stage((node) => Effect.orDie(place(node))))),
        // The cases cause errors on purpose, and a transport may log them.
        Effect.provideService(References.MinimumLogLevel, "None")
      ))
  describe(`${name} as a Transport`, () => {
    describe("a message", () => {
      delivery(on)
      separation(on)
    })
    describe("sending", () => {
      sending(on)
    })
    describe("acquaintance", () => {
      introductions(on)
    })
    describe("coming and going", () => {
      restarts(on)
    })
    describe("the address book", () => {
      addresses(on)
    })
    describe("what nodes tell of their cluster", () => {
      identity(on)
    })
    describe("notes", () => {
      notes(on)
    })
    describe("a client that dials", () => {
      dialling(on)
    })
  })
}
