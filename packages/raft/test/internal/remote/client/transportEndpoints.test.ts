/** Tests how a client detects the state of its connection to a member, in virtual time. */
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect } from "effect"
import { Unreachable } from "effect-raft/RaftError"
import type { Notes } from "effect-raft/Transport"
import { TestClock } from "effect/testing"
import type { Attempt } from "../../../../src/internal/remote/client/failover.ts"
import * as TransportEndpoints from "../../../../src/internal/remote/client/transportEndpoints.ts"
import { decode, encode, serve } from "../../../../src/internal/remote/protocol/requestFraming.ts"

/** A client with a link to member `n1`. The test controls the link and the member's responses. */
const make = Effect.gen(function*() {
  const found: Effect.Effect<string, Unreachable> = Effect.succeed("n1")
  const link = { isUp: true, accepts: true, isArriving: false, dialled: 0, found }
  const received: Array<number> = []
  let deliver: Parameters<Notes["listen"]>[0] = () => {}
  const notes: Notes = {
    send: (_, note) => {
      const request = decode(note)
      if (request !== undefined && link.isUp && link.accepts) received.push(request[0])
      return link.isUp && (link.accepts || request === undefined)
    },
    isArriving: () => link.isArriving,
    listen: (receive) => void (deliver = receive)
  }
  const dial = Effect.suspend(() => {
    link.dialled++
    return Effect.tap(link.found, () => Effect.sync(() => void (link.isUp = true)))
  })
  const connection = {
    send: () => true,
    setMembers: () => Effect.void,
    peers: Effect.succeed([]),
    maxEntryBytes: 1000,
    dial: () => dial
  }
  const endpoints = yield* TransportEndpoints.make(connection, notes, [{ id: "n1", address: "n1" }])
  /** Sends a request, and returns a function that describes its outcome. */
  const send = Effect.fnUntraced(function*(attempt: Partial<Attempt> = {}, request = "a") {
    const whole = { connect: 1000, limit: 1200, timeout: 5000, onSend: () => {}, ...attempt }
    const pending = yield* Effect.forkChild(endpoints.request("n1", request, whole), { startImmediately: true })
    return (): unknown => {
      const exit = pending.pollUnsafe()
      if (exit?._tag !== "Success") return exit
      if (typeof exit.value === "string") return exit.value
      const { isCertain, isTimeout = false, isTooLarge = false, unreachable } = exit.value
      const help = isTimeout ? "; more time may help" : isTooLarge ? "; a smaller one may fit" : ""
      return `${unreachable.reason}, ${isCertain ? "certainly" : "perhaps"}: ${unreachable.detail}${help}`
    }
  })
  const respond = (text: string, number = received.at(-1) ?? 0) => deliver(encode(number, text), "n1", false)
  return { respond, send, received, link }
})

describe("a client that sends requests to a member", () => {
  it.effect("matches responses to requests in any order, and ignores unsolicited responses", () =>
    Effect.gen(function*() {
      const { respond, send, received } = yield* make
      let sent = 0
      const onSend = () => void sent++
      const [one, other] = [yield* send({ onSend }), yield* send({ onSend })]
      assert.strictEqual(sent, 2)
      const [first = 0, second = 0] = received
      respond("an unsolicited response", second + 1)
      respond("to the second", second)
      respond("to the first", first)
      assert.deepStrictEqual([one(), other()], ["to the first", "to the second"])
    }))

  it.effect("times out on an unresponsive member, unless a response is arriving", () =>
    Effect.gen(function*() {
      const { respond, send, link } = yield* make
      const silent = yield* send({ limit: 700 })
      yield* TestClock.adjust(690)
      assert.isUndefined(silent())
      yield* TestClock.adjust(110)
      assert.strictEqual(silent(), "Silent, perhaps: it did not respond in time; more time may help")

      link.isArriving = true
      const [slow, endless] = [yield* send({ limit: 700, timeout: 3000 }), yield* send({ limit: 700, timeout: 2000 })]
      yield* TestClock.adjust(1900)
      assert.deepStrictEqual([slow(), endless()], [undefined, undefined])
      yield* TestClock.adjust(200)
      assert.strictEqual(endless(), "Silent, perhaps: it did not respond in time; more time may help")
      respond("a long one", 2)
      assert.strictEqual(slow(), "a long one")
    }))

  it.effect.each(["connection", "response"])(
    "extends the wait for a %s while its own process is busy",
    (awaited) =>
      Effect.gen(function*() {
        const clock = yield* Clock.Clock
        let lag = 0n
        // Each timer fires 300 ms late.
        const lagging: Clock.Clock = {
          ...clock,
          monotonicTimeNanosUnsafe: () => clock.monotonicTimeNanosUnsafe() + lag,
          sleep: (duration) => Effect.map(clock.sleep(duration), () => void (lag += 300_000_000n))
        }
        yield* Effect.provideService(
          Effect.gen(function*() {
            const { send, link } = yield* make
            link.isUp = awaited === "response"
            link.found = Effect.never
            const patient = yield* send({ connect: 500, limit: 500, timeout: 60_000 })
            yield* TestClock.adjust(2400)
            assert.isUndefined(patient())
            yield* TestClock.adjust(200)
            assert.include(String(patient()), "more time may help")

            const hurried = yield* send({ connect: 500, limit: 500, timeout: 1000 })
            yield* TestClock.adjust(600)
            assert.include(String(hurried()), "more time may help")
          }),
          Clock.Clock,
          lagging
        )
      })
  )

  it.effect("detects a lost or replaced connection within half a second", () =>
    Effect.gen(function*() {
      const { send, link } = yield* make
      const lost = yield* send({ limit: 60_000 })
      link.isUp = false
      yield* TestClock.adjust(600)
      assert.strictEqual(lost(), "Absent, perhaps: the connection was lost")

      yield* send()
      assert.strictEqual(link.dialled, 1)
      const replaced = yield* send({ limit: 60_000 })
      link.isUp = false
      yield* send()
      assert.deepStrictEqual([link.dialled, link.isUp], [2, true])
      yield* TestClock.adjust(600)
      assert.strictEqual(replaced(), "Absent, perhaps: the connection was lost")
    }))

  it.effect("does not count a request as sent while it is connecting", () =>
    Effect.gen(function*() {
      const { send, link } = yield* make
      link.isUp = false
      link.found = Effect.never
      let sent = 0
      const pending = yield* send({ onSend: () => void sent++ })
      yield* TestClock.adjust(500)
      assert.deepStrictEqual([pending(), sent], [undefined, 0])
    }))

  it.effect("reports that a request was not sent, and why", () =>
    Effect.gen(function*() {
      const { send, received, link } = yield* make
      let isSent = false
      const cancelled = yield* send({ maySend: () => false, onSend: () => void (isSent = true) })
      assert.deepStrictEqual(
        [cancelled(), isSent, received],
        ["Absent, certainly: the request was cancelled", false, []]
      )

      link.accepts = false
      assert.strictEqual(
        (yield* send())(),
        "Absent, certainly: its connection accepts no more requests; more time may help"
      )
      const large = yield* send({}, "x".repeat(997))
      assert.strictEqual(
        large(),
        "Refused, certainly: a request of 1001 bytes exceeds the transport's limit; a smaller one may fit"
      )
      assert.strictEqual(
        (yield* send({}, "x".repeat(996)))(),
        "Absent, certainly: its connection accepts no more requests; more time may help"
      )

      Object.assign(link, { isUp: false, found: Effect.never })
      const absent = yield* send({ connect: 1000 })
      yield* TestClock.adjust(990)
      assert.isUndefined(absent())
      yield* TestClock.adjust(10)
      assert.strictEqual(absent(), "Absent, certainly: the connection attempt timed out; more time may help")
      const detail = "n1 does not know the secret"
      link.found = Effect.fail(new Unreachable({ node: "n1", reason: "Secret", detail }))
      assert.strictEqual((yield* send())(), `Secret, certainly: ${detail}`)
    }))
})

describe("a member that serves clients", () => {
  it.effect("responds to valid requests, and ignores the rest", () =>
    Effect.gen(function*() {
      const responses: Array<unknown> = []
      let deliver: Parameters<Notes["listen"]>[0] = () => {}
      const notes: Notes = {
        send: (to, note) => responses.push([to, decode(note)]) > 0,
        listen: (receive) => void (deliver = receive)
      }
      yield* serve(notes, (request) => Effect.succeed(`${request}!`))
      // Clients send an empty message to check their connection.
      for (const note of [[], [1, 2, 3], [0, 0, 0, 1, 0xff]]) deliver(Uint8Array.from(note), "c", true)
      // Messages often share a buffer with other messages.
      deliver(Uint8Array.of(9, 9, 0, 0, 0, 1, 0x61).subarray(2), "c", true)
      assert.deepStrictEqual(responses, [["c", [1, "a!"]]])
    }))
})
