/** Tests what a remote client asks of a transport with `links`, and what it sends while it waits. */
import { assert, describe, it } from "@effect/vitest"
import { type Duration, Effect, Layer, Schema, Stream } from "effect"
import { Locks } from "effect-raft/Locks"
import * as Replicated from "effect-raft/Replicated"
import { FixedMembers } from "effect-raft/shared/FixedMembers"
import { type Connection, type Notes, type Self, Transport } from "effect-raft/Transport"
import { TestClock } from "effect/testing"
import * as VirtualTime from "../../../../../../test/fixtures/VirtualTime.ts"
import { namesOf } from "../../../../src/internal/outbox/exchange.ts"
import { readRequest, type Request } from "../../../../src/internal/remote/protocol/clientMessages.ts"
import { decode, encode } from "../../../../src/internal/remote/protocol/requestFraming.ts"

const count = Replicated.query({ success: Schema.Int })

class Counter extends Replicated.Service<Counter>()("app/Counter", {
  state: Schema.Int,
  commands: {},
  queries: { Total: count, "jobs.status1": count }
}) {}

const members = ["n1", "n2"].map((id) => ({ id, address: id }))

/** Lets the event loop turn until the client is idle. */
const turns = Effect.replicateEffect(Effect.yieldNow, 200)

const pass = (duration: Duration.Input) => Effect.all([turns, TestClock.adjust(duration), turns])

/** A client of two members that hold only long polls. The leader is the member that it does not reach first. */
const make = Effect.gen(function*() {
  const open = new Set<string>()
  const seen = { probes: 0, verified: 0, polls: new Array<number>(), isSilent: false }
  let leader: string | undefined
  let self: Self | undefined
  let deliver: Parameters<Notes["listen"]>[0] = () => {}
  const responseTo = (request: Request) => {
    if (!("any" in request)) return { outcomes: [{ ok: 1 }] }
    if (request.wait > 1000) return void seen.polls.push(request.wait)
    const ok = request.any.some((each) => "see" in each && each.see[0] === Locks.key) ? null : 1
    return { any: [[0, { hash: "a", outcomes: [{ ok }] }]] }
  }
  const send: Notes["send"] = (to, note) => {
    if (!open.has(to)) return false
    const [number, text] = decode(note.subarray(1)) ?? [0, ""]
    const request = readRequest(text)
    if (request === undefined) seen.probes++
    leader ??= members.find(({ id }) => id !== to)?.id
    const response = request && !seen.isSilent && responseTo(request)
    if (!response) return true
    const message = encode(number, JSON.stringify({ seen: 1, leader, ...response }))
    queueMicrotask(() => deliver(Uint8Array.of(...note.subarray(0, 1), ...message), to, false))
    return true
  }
  const close = (node: string) => void (open.delete(node) && self?.onPeerDown?.(node))
  const connection: Connection = {
    send: () => false,
    setMembers: () => Effect.void,
    peers: Effect.succeed([]),
    dial: ({ address }) => Effect.sync(() => (open.add(address), address)),
    links: { close, verify: () => void seen.verified++ },
    notes: { send, listen: (receive) => void (deliver = receive) }
  }
  const transport = Layer.succeed(Transport, { join: (given) => Effect.sync(() => (self = given, connection)) })
  const client = yield* Layer.build(Layer.provide(Replicated.client([Counter, Locks], { members }), transport))
  const start = <A, E>(effect: Effect.Effect<A, E, Counter | Locks>) =>
    Effect.andThen(Effect.forkChild(Effect.provide(effect, client)), turns)
  return { close, leader: () => leader, open, seen, start }
})

const total = Counter.use((counter) => counter.Total())
const watch = Stream.runDrain(Replicated.watch(Counter, "Total", {}))

const test = (name: string, body: (client: Effect.Success<typeof make>) => Effect.Effect<void>) =>
  it.effect(name, () => Effect.provide(Effect.flatMap(make, body), VirtualTime.layer))

describe("a client with its own connections", () => {
  test("sends nothing while it holds a poll of 30 seconds", ({ open, seen, start }) =>
    Effect.gen(function*() {
      yield* start(watch)
      seen.probes = 0
      yield* pass("29 seconds")
      assert.deepStrictEqual([seen.polls, seen.probes, seen.verified, open.size], [[30_000], 0, 0, 1])
    }))

  test("polls another member as soon as its connection is lost", ({ close, open, seen, start }) =>
    Effect.gen(function*() {
      yield* start(watch)
      const [first = ""] = open
      close(first)
      yield* pass(100)
      assert.deepStrictEqual([open.has(first), open.size, seen.polls.length > 1], [false, 1, true])
    }))

  test("verifies the connection when a response is late", ({ seen, start }) =>
    Effect.gen(function*() {
      yield* start(total)
      seen.isSilent = true
      yield* start(total)
      yield* pass(600)
      assert.strictEqual(seen.verified, 1)
    }))

  test("keeps verifying the connection while it waits for a lock", ({ seen, start }) =>
    Effect.gen(function*() {
      yield* start(Stream.runDrain(Replicated.watch(Locks, "Token", { name: "a" })))
      yield* pass(2100)
      assert.deepStrictEqual([seen.polls.length, seen.verified], [1, 4])
    }))

  test("keeps verifying the connection while it waits for an item of an outbox", ({ seen, start }) =>
    Effect.gen(function*() {
      assert.strictEqual(namesOf("jobs").status, "jobs.status1")
      yield* start(Stream.runDrain(Replicated.watch(Counter, "jobs.status1", {})))
      yield* pass(2100)
      assert.deepStrictEqual([seen.polls.length, seen.verified], [1, 4])
    }))

  it.effect("starts at the first of the CLI's fixed members", () =>
    Effect.gen(function*() {
      for (let client = 0; client < 12; client++) {
        const { open, start } = yield* Effect.provideService(make, FixedMembers, true)
        yield* start(total)
        assert.strictEqual([...open][0], "n1")
      }
    }).pipe(Effect.provide(VirtualTime.layer)))

  test("closes its first connection after it has moved to the leader", ({ leader, open, start }) =>
    Effect.gen(function*() {
      yield* start(Effect.replicateEffect(total, 15))
      yield* pass(100)
      assert.strictEqual(open.size, 2)
      yield* pass("11 seconds")
      assert.deepStrictEqual([...open], [leader()])
    }))

  test("keeps a connection that holds a poll", ({ open, start }) =>
    Effect.gen(function*() {
      yield* start(watch)
      yield* start(Effect.replicateEffect(total, 15))
      yield* pass("20 seconds")
      assert.strictEqual(open.size, 2)
    }))
})
