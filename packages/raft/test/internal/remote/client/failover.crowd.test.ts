/** Tests how the clients of a crowd choose their members. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { settle } from "../../../../../../test/fixtures/VirtualTime.ts"
import * as Failover from "../../../../src/internal/remote/client/failover.ts"
import type { Request, Response } from "../../../../src/internal/remote/protocol/clientMessages.ts"

const ids = ["n1", "n2", "n3"]
const query: Request = { see: ["app/Counter", "Total", {}], seen: 0, wait: 1000 }

/** A client that is configured with bare addresses, in another order than the members report. n1 is the leader. */
const make = (
  spread: number,
  respond: (member: string) => Partial<Response> = () => ({}),
  latency = 0,
  cutOff = ""
) => {
  const contacted: Array<string> = []
  const idOf = (member: string) => member.replace("address of ", "")
  let members = ids.map((id) => `address of ${id}`).reverse()
  const list = { members: ids.map((id) => ({ id, address: `address of ${id}` })), membersAt: 1 }
  const failover = Failover.make({
    spread,
    idOf,
    members: () => members,
    updateMembers: () => void (members = ids),
    request: (member) => {
      contacted.push(idOf(member))
      const leader = idOf(member) === cutOff ? undefined : "n1"
      const response = Effect.succeed(JSON.stringify({ seen: 1, leader, ...list, ...respond(idOf(member)) }))
      return latency === 0 ? response : Effect.delay(response, latency)
    }
  })
  const send = (times: number, request: Request = query) =>
    settle(Effect.replicateEffect(failover.request(request, 5000), times), 10)
  return { contacted, send }
}

describe("a quiet client", () => {
  it.effect("stays at the random member that it has reached first", () =>
    Effect.gen(function*() {
      for (const [spread, member] of [[0.1, "n3"], [0.5, "n2"], [0.9, "n1"]] as const) {
        const { contacted, send } = make(spread)
        for (let second = 0; second < 12; second++) yield* Effect.andThen(send(3), TestClock.adjust(1000))
        yield* send(30, { any: [], poll: "p", wait: 30_000 })
        assert.deepStrictEqual(new Set(contacted), new Set([member]))
      }
    }))

  it.effect("moves to either of the other members if its own fails", () =>
    Effect.gen(function*() {
      for (const [spread, other] of [[0.4, "n3"], [0.6, "n1"]] as const) {
        const { contacted, send } = make(spread, (member) => member === "n2" ? { not: "now" } : {})
        yield* send(3)
        assert.deepStrictEqual(contacted, ["n2", other, other])
      }
    }))

  it.effect("leaves a node that knows no leader, whose stale reads may never advance", () =>
    Effect.gen(function*() {
      const { contacted, send } = make(0.6, undefined, 0, "n2")
      yield* send(3)
      assert.deepStrictEqual(contacted, ["n2", "n1", "n1"])
    }))

  it.effect("stays at a crowded member, however often that turns it away", () =>
    Effect.gen(function*() {
      const { contacted, send } = make(0.5, () => ({ not: "now", isCrowded: true }))
      yield* send(15)
      assert.deepStrictEqual(new Set(contacted), new Set(["n2"]))
    }))
})

describe("a busy client", () => {
  it.effect("moves to the leader after ten calls without a pause, also if each is slow", () =>
    Effect.gen(function*() {
      for (const latency of [0, 300]) {
        const { contacted, send } = make(0.5, undefined, latency)
        yield* send(12)
        assert.deepStrictEqual(contacted.slice(9), ["n2", "n1", "n1"])
      }
    }))

  it.effect("moves to the leader after one large batch", () =>
    Effect.gen(function*() {
      const { contacted, send } = make(0.5)
      const calls = Array.from({ length: 20 }, () => ["app/Counter", "Add", {}] as const)
      yield* send(2, { do: calls, key: "0102030405060708", first: 1, wait: 1000 })
      assert.deepStrictEqual(contacted, ["n2", "n1"])
    }))
})
