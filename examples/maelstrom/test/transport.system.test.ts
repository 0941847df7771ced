import { carry, eventually, Stage } from "@effect-raft/testing/Stage"
import * as TransportTest from "@effect-raft/testing/TransportTest"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import type { Envelope } from "effect-raft/Transport"
import * as MaelstromTransport from "../src/MaelstromTransport.ts"
import * as Message from "../src/Message.ts"
import { PeerTable } from "../src/PeerTable.ts"
import { Hub } from "./Hub.ts"

const options = { helloInterval: 10, maxSilence: 2000 }

const endpointOn = (hub: Hub) => (id: string) =>
  Effect.sync(() => ({ address: id, transport: MaelstromTransport.make(hub.endpoint(id), options) }))

TransportTest.suite("MaelstromTransport", Effect.sync(() => endpointOn(new Hub())))

const vote = (from: string, term = 1): Envelope => ({
  message: { _tag: "VoteReply", from, term, granted: true },
  entries: undefined
})

const company = Effect.gen(function*() {
  const hub = new Hub()
  const stage = new Stage(endpointOn(hub))
  const [a, b] = yield* stage.company("a", "b")
  yield* carry(a, b, vote("a"))
  yield* carry(b, a, vote("b"))
  const sent = hub.lines.flatMap((line) => Message.parse(line) ?? [])
  const original = sent.findLast(({ body, src }) => src === "a" && body["type"] === "raft")
  /** Delivers a's message to b with some body fields replaced. */
  const forge = (fields: Message.Body) =>
    hub.deliver(Message.print({ src: "a", dest: "b", body: { ...original?.body, ...fields } }))
  return { stage, a, b, forge }
})

describe("the peer table", () => {
  const table = (node: string, session: number, now = () => 0) =>
    new PeerTable({ cluster: "test", node, incarnation: 1, attributes: {} }, { session, now, maxSilence: 100 })

  it("treats a peer as connected only if it has this node's current session", () => {
    const [a, b, later] = [table("a", 1), table("b", 2), table("a", 3)]
    const first = b.onHello("a", a.hello("b", true)) ?? {}

    assert.isUndefined(b.addressOf("a"))
    a.onHello("b", first)
    assert.deepStrictEqual(a.addressOf("b"), { session: 1, to: 2 })
    later.onHello("b", first)
    assert.isUndefined(later.addressOf("b"))
    assert.isDefined(b.accept("a", a.addressOf("b") ?? {}))
    assert.deepStrictEqual(b.addressOf("a"), { session: 2, to: 1 })
  })

  it("stops exchanging hellos once both sessions are known", () => {
    const [a, b] = [table("a", 1), table("b", 2)]
    let hello: Message.Body | undefined = a.hello("b", true)
    let count = 0
    for (; hello !== undefined && count < 10; count++) {
      hello = count % 2 === 0 ? b.onHello("a", hello) : a.onHello("b", hello)
    }

    assert.isBelow(count, 10)
    assert.isDefined(a.addressOf("b"))
    assert.isDefined(b.addressOf("a"))
  })
})

describe("a message between nodes", () => {
  it.live("is accepted if every field is valid", () =>
    Effect.gen(function*() {
      const { a, b, forge } = yield* company
      const before = b.heard.length

      forge({})
      yield* carry(a, b, vote("a", 9))

      assert.isAbove(b.heard.length, before + 1)
    }))

  it.live("from or to an earlier session is ignored", () =>
    Effect.gen(function*() {
      const { a, b, forge } = yield* company
      const before = b.heard.length

      forge({ session: 1 })
      forge({ to: 1 })
      forge({ to: null })
      yield* carry(a, b, vote("a", 9))

      assert.deepStrictEqual(b.heard.slice(before).map(({ message }) => message.term), [9])
    }))

  it.live("with a forged sender is ignored", () =>
    Effect.gen(function*() {
      const { a, b, forge } = yield* company
      const before = b.heard.length

      forge({ message: vote("c", 5).message })
      yield* carry(a, b, vote("a", 9))

      assert.deepStrictEqual(b.heard.slice(before).map(({ message }) => message.term), [9])
    }))

  it.live("is rejected while the peer is timed out, and sent once it responds again", () =>
    Effect.gen(function*() {
      const { a, b, stage } = yield* company

      yield* b.leave
      yield* eventually("a disconnects from b", () => !a.send("b", vote("a")))
      const again = yield* stage.join("b")

      yield* carry(a, again, vote("a", 3))
    }))
})
