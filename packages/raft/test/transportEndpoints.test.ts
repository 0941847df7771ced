/** Tests what a client learns of its connection to a member, in virtual time. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { Unreachable } from "effect-raft/RaftError"
import type { Notes } from "effect-raft/Transport"
import { TestClock } from "effect/testing"
import type { Attempt } from "../src/internal/remote/client/failover.ts"
import * as TransportEndpoints from "../src/internal/remote/client/transportEndpoints.ts"
import { decode, encode, serve } from "../src/internal/remote/protocol/requestFraming.ts"

/** A client, and a line to the member `n1` that the test rules. The member answers when the test says so. */
const make = Effect.gen(function*() {
  const found: Effect.Effect<string, Unreachable> = Effect.succeed("n1")
  const line = { isUp: true, takes: true, isArriving: false, dialled: 0, found }
  const heard: Array<number> = []
  let deliver: Parameters<Notes["listen"]>[0] = () => {}
  const notes: Notes = {
    send: (_, note) => {
      const request = decode(note)
      if (request !== undefined && line.isUp && line.takes) heard.push(request[0])
      return line.isUp && (line.takes || request === undefined)
    },
    isArriving: () => line.isArriving,
    listen: (receive) => void (deliver = receive)
  }
  const dial = Effect.suspend(() => {
    line.dialled++
    return Effect.tap(line.found, () => Effect.sync(() => void (line.isUp = true)))
  })
  const connection = {
    send: () => true,
    setMembers: () => Effect.void,
    peers: Effect.succeed([]),
    maxEntryBytes: 1000,
    dial: () => dial
  }
  const endpoints = yield* TransportEndpoints.make(connection, notes, [{ id: "n1", address: "n1" }])
  /** Asks, and returns a function that says what has come of it. */
  const ask = Effect.fnUntraced(function*(attempt: Partial<Attempt> = {}, request = "a") {
    const whole = { connect: 1000, limit: 1200, timeout: 5000, onSend: () => {}, ...attempt }
    const asked = yield* Effect.forkChild(endpoints.request("n1", request, whole), { startImmediately: true })
    return (): unknown => {
      const exit = asked.pollUnsafe()
      if (exit?._tag !== "Success") return exit
      if (typeof exit.value === "string") return exit.value
      const { isCertain, isTimeout = false, isTooLarge = false, unreachable } = exit.value
      const help = isTimeout ? "; more time may help" : isTooLarge ? "; a smaller one may fit" : ""
      return `${unreachable.reason}, ${isCertain ? "certainly" : "perhaps"}: ${unreachable.detail}${help}`
    }
  })
  const answer = (text: string, number = heard.at(-1) ?? 0) => deliver(encode(number, text), "n1", false)
  return { answer, ask, heard, line }
})

describe("a client that asks a member", () => {
  it.effect("gets the response to each request, in any order, and passes over others", () =>
    Effect.gen(function*() {
      const { answer, ask, heard } = yield* make
      let left = 0
      const onSend = () => void left++
      const [one, other] = [yield* ask({ onSend }), yield* ask({ onSend })]
      assert.strictEqual(left, 2)
      const [first = 0, second = 0] = heard
      answer("nobody has asked", second + 1)
      answer("to the second", second)
      answer("to the first", first)
      assert.deepStrictEqual([one(), other()], ["to the first", "to the second"])
    }))

  it.effect("gives up a silent member in time, unless its answer is arriving", () =>
    Effect.gen(function*() {
      const { answer, ask, line } = yield* make
      const silent = yield* ask({ limit: 700 })
      yield* TestClock.adjust(690)
      assert.isUndefined(silent())
      yield* TestClock.adjust(110)
      assert.strictEqual(silent(), "Silent, perhaps: it did not respond in time; more time may help")

      line.isArriving = true
      const [slow, endless] = [yield* ask({ limit: 700, timeout: 3000 }), yield* ask({ limit: 700, timeout: 2000 })]
      yield* TestClock.adjust(1900)
      assert.deepStrictEqual([slow(), endless()], [undefined, undefined])
      yield* TestClock.adjust(200)
      assert.strictEqual(endless(), "Silent, perhaps: it did not respond in time; more time may help")
      answer("a long one", 2)
      assert.strictEqual(slow(), "a long one")
    }))

  it.effect("notices within half a second that the connection is lost, or another one", () =>
    Effect.gen(function*() {
      const { ask, line } = yield* make
      const lost = yield* ask({ limit: 60_000 })
      line.isUp = false
      yield* TestClock.adjust(600)
      assert.strictEqual(lost(), "Absent, perhaps: the connection was lost")

      yield* ask()
      assert.strictEqual(line.dialled, 1)
      const replaced = yield* ask({ limit: 60_000 })
      line.isUp = false
      yield* ask()
      assert.deepStrictEqual([line.dialled, line.isUp], [2, true])
      yield* TestClock.adjust(600)
      assert.strictEqual(replaced(), "Absent, perhaps: the connection was lost")
    }))

  it.effect("knows that a request has not left while it connects", () =>
    Effect.gen(function*() {
      const { ask, line } = yield* make
      line.isUp = false
      line.found = Effect.never
      let left = 0
      const asked = yield* ask({ onSend: () => void left++ })
      yield* TestClock.adjust(500)
      assert.deepStrictEqual([asked(), left], [undefined, 0])
    }))

  it.effect("knows that a request has not left, and why", () =>
    Effect.gen(function*() {
      const { ask, heard, line } = yield* make
      let hasLeft = false
      const withdrawn = yield* ask({ maySend: () => false, onSend: () => void (hasLeft = true) })
      assert.deepStrictEqual([withdrawn(), hasLeft, heard], ["Absent, certainly: the request was cancelled", false, []])

      line.takes = false
      assert.strictEqual(
        (yield* ask())(),
        "Absent, certainly: its connection accepts no more requests; more time may help"
      )
      const large = yield* ask({}, "x".repeat(997))
      assert.strictEqual(
        large(),
        "Refused, certainly: a request of 1001 bytes exceeds the transport's limit; a smaller one may fit"
      )
      assert.strictEqual(
        (yield* ask({}, "x".repeat(996)))(),
        "Absent, certainly: its connection accepts no more requests; more time may help"
      )

      Object.assign(line, { isUp: false, found: Effect.never })
      const absent = yield* ask({ connect: 1000 })
      yield* TestClock.adjust(990)
      assert.isUndefined(absent())
      yield* TestClock.adjust(10)
      assert.strictEqual(absent(), "Absent, certainly: the connection attempt timed out; more time may help")
      const detail = "n1 does not know the secret"
      line.found = Effect.fail(new Unreachable({ node: "n1", reason: "Secret", detail }))
      assert.strictEqual((yield* ask())(), `Secret, certainly: ${detail}`)
    }))
})

describe("a member that clients ask", () => {
  it.effect("answers what it can read, and passes over the rest", () =>
    Effect.gen(function*() {
      const answers: Array<unknown> = []
      let deliver: Parameters<Notes["listen"]>[0] = () => {}
      const notes: Notes = {
        send: (to, note) => answers.push([to, decode(note)]) > 0,
        listen: (receive) => void (deliver = receive)
      }
      yield* serve(notes, (request) => Effect.succeed(`${request}!`))
      // Clients send an empty note to see whether they are connected.
      for (const note of [[], [1, 2, 3], [0, 0, 0, 1, 0xff]]) deliver(Uint8Array.from(note), "c", true)
      // Notes often share their memory with others.
      deliver(Uint8Array.of(9, 9, 0, 0, 0, 1, 0x61).subarray(2), "c", true)
      assert.deepStrictEqual(answers, [["c", [1, "a!"]]])
    }))
})
