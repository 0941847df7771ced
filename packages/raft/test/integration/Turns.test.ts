/** Wait queues with probes, and lease tickets. */
import { assert, it } from "@effect/vitest"
import { Effect, HashMap } from "effect"
import * as Turns from "effect-raft/integration/Turns"
import { Unknown } from "effect-raft/RaftError"

const empty: Turns.Turns = { ...Turns.empty, probes: HashMap.empty() }
const joined = ["a", "b", "c", "d"].reduce((turns, ticket) => Turns.join(turns, "mail", ticket, 0), empty)
const expireNext = (turns: Turns.Turns) => Turns.expire(turns, Turns.due(turns))[0]

/** The first waiter has missed its wake-up. */
const probed = () => expireNext(Turns.call(joined, "mail", 1, 0))

it("a probe wakes all waiters, but only the first is served", () => {
  const states = ["b", "d"].map((
    each
  ) => [Turns.mustAsk(probed(), "mail", each), Turns.isTurn(probed(), "mail", each, 1)])
  assert.deepStrictEqual(states, [[true, true], [true, false]])
})

it("a probe that removes dead waiters causes no further probe", () => {
  const turns = expireNext(Turns.join(probed(), "mail", "d", 3001))
  assert.deepStrictEqual([Turns.length(turns, "mail"), Turns.mustAsk(turns, "mail", "d")], [1, false])
})

it("a probe leaves nothing in the state once its queue is empty", () => {
  assert.strictEqual(HashMap.size(expireNext(probed()).probes!), 0)
})

it.effect("each ticket is released and replaced after two unknown outcomes", () =>
  Effect.gen(function*() {
    const used: Array<string> = []
    const released: Array<string> = []
    const ticket = yield* Turns.leaseTicket((each) => Effect.sync(() => released.push(each)))
    const request = ticket.use((each) => (used.push(each), Effect.fail(new Unknown({ position: undefined }))))
    yield* Effect.replicateEffect(Effect.flip(request), 5)
    assert.deepStrictEqual(used.map((each) => released.indexOf(each)), [0, 0, 1, 1, -1])
  }))
