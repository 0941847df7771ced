/** `TransportTest` cases for a member whose address changes. A transport that routes by node ID passes them. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { carry, type Stage } from "../../../Stage.ts"
import type { Declare } from "./declareCase.ts"
import { vote } from "./fixtures.ts"

/** A transport does not declare whether it uses `fallbacks`. This wait is shorter than Vitest's default timeout. */
const fallbackWait = "3 seconds"

/** Node a lists node b at an address where no node listens. Node b has no list, so only a can connect them. */
const afterMove = Effect.fnUntraced(function*(stage: Stage) {
  const a = yield* stage.join("a")
  const b = yield* stage.join("b")
  const c = yield* stage.join("c")
  const stale = { ...yield* stage.member("nobody"), id: "b" }
  const other = yield* stage.member("c")
  yield* a.setMembers([stale, other])
  // Once c is connected, the transport has acted on the list.
  yield* carry(a, c, vote("a"))
  return { a, stale, other, moved: yield* stage.member("b"), reach: carry(a, b, vote("a")) }
})

export const moves = (on: Declare): void => {
  on(
    "Addresses",
    "a member that has moved is reached at its new address",
    Effect.fnUntraced(function*(stage) {
      const { a, moved, other, reach } = yield* afterMove(stage)

      yield* a.setMembers([moved, other])

      yield* reach
    })
  )

  on(
    "Addresses",
    "a member that has moved is reached at its fallback address",
    Effect.fnUntraced(function*(stage, lacks) {
      const { a, moved, other, reach, stale } = yield* afterMove(stage)

      yield* a.setMembers([stale, other], [moved])

      if (Option.isNone(yield* Effect.timeoutOption(reach, fallbackWait))) lacks("fallbacks")
    })
  )
}
