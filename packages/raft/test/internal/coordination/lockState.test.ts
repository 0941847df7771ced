import { assert, describe, it } from "@effect/vitest"
import { Effect, HashMap, Random } from "effect"
import * as Turns from "effect-raft/integration/Turns"
import * as SortedMap from "effect-raft/SortedMap"

const joined = (names: ReadonlyArray<string>, now = 0) =>
  names.reduce((turns, ticket) => Turns.join(turns, "mail", ticket, now), Turns.empty)

const notified = (turns: Turns.Turns, tickets: ReadonlyArray<string>) =>
  tickets.filter((ticket) => Turns.mustAsk(turns, "mail", ticket))

const tickets = Array.from({ length: 100 }, (_, i) => `t${i}`)

describe("a wait queue", () => {
  it("notifies one waiter per free resource, in FIFO order", () => {
    const turns = joined(tickets)
    assert.deepStrictEqual(notified(turns, tickets), [])
    assert.deepStrictEqual(notified(Turns.call(turns, "mail", 0, 1), tickets), [])
    assert.deepStrictEqual(notified(Turns.call(turns, "mail", 2, 1), tickets), ["t0", "t1"])
    assert.deepStrictEqual(notified(Turns.call(turns, "other", 2, 1), tickets), [])
    assert.lengthOf(notified(Turns.call(turns, "mail", 1_000_000, 1), tickets), 64)
  })

  it("serves a new caller only if there are enough resources for all waiters", () => {
    const turns = Turns.call(joined(["a", "b"]), "mail", 1, 1)
    const isTurn = (ticket: string, free: number) => Turns.isTurn(turns, "mail", ticket, free)
    assert.deepStrictEqual([isTurn("a", 1), isTurn("a", 0), isTurn("b", 1)], [true, false, false])
    assert.deepStrictEqual([isTurn("new", 1), isTurn("new", 2), isTurn("new", 3)], [false, false, true])
    assert.isTrue(Turns.isTurn(Turns.empty, "mail", "new", 1))
  })

  it("keeps the position of a waiter that retries, independently of other queues with the same ticket", () => {
    const turns = Turns.join(Turns.call(joined(["a", "b"]), "mail", 1, 1), "mail", "a", 2)
    assert.deepStrictEqual(notified(turns, ["a", "b"]), [])
    assert.deepStrictEqual(notified(Turns.call(turns, "mail", 1, 3), ["a", "b"]), ["a"])
    const both = Turns.join(turns, "other", "a", 2)
    assert.deepStrictEqual(notified(Turns.leave(both, "other", "a"), ["a", "b"]), [])
    assert.strictEqual(Turns.length(both, "other"), 1)
  })

  it("notifies twice as many waiters after each timeout, until one responds", () => {
    let turns = Turns.call(joined(tickets), "mail", 1, 0)
    const counts: Array<number> = []
    for (let round = 0; round < 4; round++) {
      const now = Turns.due(turns)
      const [left, names] = Turns.expire(turns, now)
      assert.deepStrictEqual([...names], ["mail"])
      turns = Turns.call(left, "mail", 1, now)
      counts.push(notified(turns, tickets).length - (tickets.length - Turns.length(turns, "mail")))
    }
    assert.deepStrictEqual(counts, [2, 4, 8, 16])
    turns = Turns.serve(turns, "mail", "t20")
    assert.isTrue(HashMap.has(turns.missed, "mail"), "the waiters before it may be dead")
    turns = Turns.serve(turns, "mail", "t15")
    assert.isFalse(HashMap.has(turns.missed, "mail"))
  })

  it("is empty once all waiters were served, left or crashed", () => {
    const [first, ...others] = tickets
    let turns = Turns.serve(Turns.call(joined(tickets), "mail", 1, 0), "mail", first ?? "")
    for (const ticket of others.slice(0, 50)) turns = Turns.leave(turns, "mail", ticket)
    while (Turns.length(turns, "mail") > 0) {
      const now = Turns.due(turns)
      turns = Turns.call(Turns.expire(turns, now)[0], "mail", 1, now)
    }
    assert.deepStrictEqual({ ...turns, nextPlace: 0 }, Turns.empty)
  })

  it("evicts waiters that were idle for a day, in batches", () => {
    const many = Array.from({ length: 1500 }, (_, i) => String(i))
    const turns = joined(many, 5)
    assert.isAbove(Turns.due(turns), 2 * Turns.patience)
    const [left] = Turns.expire(turns, Turns.due(turns))
    assert.deepStrictEqual([SortedMap.size(left.waiters), Turns.due(left)], [500, Turns.due(turns)])
  })
})

it.effect("tickets are unique even if all processes have the same random seed", () =>
  Effect.gen(function*() {
    const generated = yield* Effect.replicateEffect(Random.withSeed(Turns.drawTicket, "same"), 50)
    assert.strictEqual(new Set(generated).size, 50)
  }))
