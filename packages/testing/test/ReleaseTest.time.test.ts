/** Tests that `ReleaseTest` tells declared edits of `due`, `onDue` and `time` from undeclared ones. */
import * as ReleaseTest from "@effect-raft/testing/ReleaseTest"
import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Replicated } from "effect-raft"

const State = Schema.Struct({ since: Schema.Array(Schema.Finite), fees: Schema.Int })
type State = typeof State.Type
type Options = Replicated.LayerOptions<State>

const loans = (options: Options) =>
  Replicated.Service()("app/Loans", { state: State, commands: { Lend: Replicated.command({}) }, queries: {} }).toLayer(
    { since: [], fees: 0 },
    { Lend: (state, _payload, _at, now) => [{ ...state, since: [...state.since, now] }, undefined] },
    options
  )

const rule = (fee: number, days = 30) => ({
  due: ({ since }: State) => Math.min(...since) + days * 86_400_000,
  onDue: ({ fees }: State): State => ({ since: [], fees: fees + fee })
})
const deployed = rule(1)
const dated: Options = { ...deployed, time: "date" }
const declared = { ...rule(2, 14), dueVersion: 2, previousDue: deployed }
const moving: Options = { ...dated, toDates: (state, toDate) => ({ ...state, since: state.since.map(toDate) }) }
const options = { rounds: 1 }

it.effect.each<[string, Options, Options, string]>([
  ["an edited onDue", deployed, rule(2), "set `dueVersion: 2`"],
  ["an edited due", deployed, rule(1, 31), "set `dueVersion: 2`"],
  ["an edited onDue with dates", dated, { ...dated, ...rule(2) }, "set `dueVersion: 2`"],
  ["an edit of version 2", declared, { ...declared, ...rule(3, 14) }, "set `dueVersion: 3`"],
  ["a wrong previousDue", deployed, { ...declared, previousDue: rule(3) }, "Make `previousDue` behave"],
  ["a missing previousDue", deployed, { ...declared, previousDue: undefined }, "needs version 1"],
  ["a skipped version", deployed, { ...declared, dueVersion: 3 }, "`dueVersion: 2`"],
  ["a deleted due", declared, {}, "all members support app/Loans+due@2"],
  ["the remedy for a deleted due", declared, {}, "(state) => state`. Set `dueVersion: 3`"],
  ["a switch to dates", {}, { time: "date" }, "toDates"],
  ["a switch to cluster time", dated, deployed, "cannot return"],
  ["a toDates that throws", deployed, { ...dated, toDates: () => assert.fail("a bug") }, "toDates function"]
])("reports %s", ([, before, after, message]) =>
  Effect.map(
    Effect.exit(ReleaseTest.check(loans(before), loans(after), options)),
    (exit) => assert.include(String(exit), message)
  ))

it.effect.each<[string, Options, Options, boolean]>([
  ["a declared edit", deployed, declared, true],
  ["a declared edit with dates", dated, { ...dated, ...declared }, true],
  ["a deleted previousDue", declared, { ...declared, previousDue: undefined }, true],
  ["a move to dates", deployed, moving, false],
  ["a deleted toDates", moving, dated, true]
])("accepts %s, and knows whether it rolls back", ([, before, after, isPossible]) =>
  Effect.gen(function*() {
    yield* ReleaseTest.check(loans(before), loans(after), options)
    assert.deepInclude(yield* ReleaseTest.rollback(loans(before), loans(after), options), { isPossible })
  }))
