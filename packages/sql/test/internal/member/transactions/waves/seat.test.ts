import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { Seat, type State } from "../../../../../src/internal/member/transactions/waves/seat.ts"
import { seatOf, start } from "./FakeMember.ts"

const states = ["Waiting", "Running", "Ready", "Successor", "Committing", "Alone", "Doomed"] as const

it.effect.each<{ path: Array<State>; waits: boolean; next: Array<State> }>([
  { path: [], waits: true, next: ["Running", "Alone"] },
  { path: ["Running"], waits: false, next: ["Ready", "Successor", "Alone", "Doomed"] },
  { path: ["Running", "Ready"], waits: true, next: ["Committing", "Alone", "Doomed"] },
  { path: ["Running", "Successor"], waits: true, next: ["Alone", "Doomed"] },
  { path: ["Running", "Ready", "Committing"], waits: false, next: [] },
  { path: ["Alone"], waits: false, next: [] },
  { path: ["Running", "Doomed"], waits: false, next: [] }
])("after $path, a seat can only become $next (waits: $waits)", ({ next, path, waits }) =>
  Effect.gen(function*() {
    const after = (moves: ReadonlyArray<State>) => {
      const seat = seatOf("a")
      for (const state of moves) Seat.move([seat], state)
      return seat
    }
    for (const to of states) {
      if (next.includes(to)) expect(after([...path, to]).state).toBe(to)
      else expect(() => after([...path, to])).toThrow("cannot change")
    }
    expect((yield* start(after(path).wait)).pollUnsafe() === undefined).toBe(waits)
  }))

it.effect("a resumed request sees the new state of every seat, and can make a later one wait again", () =>
  Effect.gen(function*() {
    const [a, b] = [seatOf("a"), seatOf("b")]
    yield* start(Effect.map(a.wait, () => Seat.move([b], "Ready")))
    const waiting = yield* start(b.wait)
    Seat.move([a, b], "Running")
    expect([b.state, waiting.pollUnsafe()]).toEqual(["Ready", undefined])
  }))
