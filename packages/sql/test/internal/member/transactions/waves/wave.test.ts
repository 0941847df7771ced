import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { Wave } from "../../../../../src/internal/member/transactions/waves/wave.ts"
import { seatOf, start } from "./FakeMember.ts"

/** Each step is a method of the wave, with the name of its seat. */
it.effect.each(
  [
    ["leave b", "Waiting Alone Waiting", ""],
    ["end", "Alone Alone Alone", "shrunk"],
    ["start, leave b", "Running Alone Doomed", "broken shrunk"],
    ["start, leave c, leave c", "Running Running Alone", "shrunk"],
    ["start, askForTurn b", "Running Successor Doomed", "broken shrunk"],
    ["start, askForTurn c", "Running Running Successor", "shrunk"],
    ["start, leave b, askForTurn a", "Successor Alone Doomed", "broken settled shrunk"],
    ["start, doomAll, end", "Doomed Doomed Doomed", "broken settled shrunk"],
    ["start, askToCommit b, commitReady", "Running Ready Running", ""],
    ["start, askToCommit a, askToCommit c, commitReady", "Committing Running Ready", "shrunk"],
    ["start, askToCommit a, askToCommit b, leave c", "Ready Ready Alone", "settled shrunk"],
    [
      "start, askToCommit a, askToCommit b, askForTurn c, commitReady, end",
      "Committing Committing Alone",
      "settled shrunk"
    ],
    [
      "start, askToCommit c, askToCommit b, askToCommit a, commitReady",
      "Committing Committing Committing",
      "settled shrunk"
    ],
    ["start, askToCommit b, end", "Alone Alone Alone", "broken shrunk"]
  ] as const
)("%s leaves the seats %s", ([steps, states, traits]) =>
  Effect.gen(function*() {
    let shrunk = false
    const wave = new Wave(() => shrunk = true)
    const seats = ["a", "b", "c"].map((name) => seatOf(name))
    for (const seat of seats) wave.add(seat)
    for (const [method, name] of steps.split(", ").map((step) => step.split(" "))) {
      Reflect.apply(Reflect.get(wave, method!), wave, seats.filter(({ contention }) => contention.name === name))
    }
    const settled = (yield* start(wave.settled)).pollUnsafe() !== undefined
    const found = Object.entries({ broken: wave.isBroken, settled, shrunk }).flatMap(([name, is]) => is ? [name] : [])
    expect([seats.map(({ state }) => state).join(" "), found.join(" ")]).toEqual([states, traits])
    expect(wave.seats).toEqual(seats.filter(({ state }) => !["Committing", "Alone", "Doomed"].includes(state)))
  }))
