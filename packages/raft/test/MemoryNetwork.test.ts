import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Layer, Logger, References, Scope } from "effect"
import * as MemoryNetwork from "effect-raft/MemoryNetwork"
import { type Envelope, type Self, Transport } from "effect-raft/Transport"
import { TestClock } from "effect/testing"

const self = (node: string, cluster = "test"): Self => ({ cluster, node, incarnation: 1, attributes: {} })

const vote = (from: string, term: number): Envelope => ({
  message: { _tag: "VoteReply", from, term, granted: true },
  entries: undefined
})

/** Joins nodes that list each other as members. Each records the terms of the messages it receives. */
const joinAll = Effect.fnUntraced(function*(network: MemoryNetwork.MemoryNetwork["Service"], ...ids: Array<string>) {
  const members = ids.map((id) => ({ id, address: id }))
  return yield* Effect.forEach(ids, (id) =>
    Effect.gen(function*() {
      const received: Array<number> = []
      const connection = yield* network.join(self(id), ({ message }) => void received.push(message.term))
      yield* connection.setMembers(members)
      return { ...connection, id, received }
    }))
})

const settle = TestClock.adjust("10 seconds")

/** Sends a thousand messages from `a`, and returns what `b` receives. */
const sendThousand = Effect.fnUntraced(function*(options: Partial<MemoryNetwork.Options>) {
  const [a, b] = yield* joinAll(MemoryNetwork.make(options), "a", "b")
  for (let term = 1; term <= 1000; term++) a?.send("b", vote("a", term))
  yield* settle
  return b?.received ?? []
})

const ascending = (terms: ReadonlyArray<number>) =>
  terms.every((term, index) => index === 0 || term > (terms[index - 1] ?? 0))

describe("faults", () => {
  it.effect("off: all messages arrive, in order", () =>
    Effect.gen(function*() {
      const received = yield* sendThousand({})

      assert.strictEqual(received.length, 1000)
      assert.isTrue(ascending(received))
    }))

  it.effect("the same seed injects the same faults, and a different seed injects different ones", () =>
    Effect.gen(function*() {
      const faults = { loss: 0.2, duplication: 0.2, reorder: 0.2, delay: [0, 9] } as const

      const [first, second, other] = [
        yield* sendThousand({ seed: 1, ...faults }),
        yield* sendThousand({ seed: 1, ...faults }),
        yield* sendThousand({ seed: 2, ...faults })
      ]

      assert.deepStrictEqual(first, second)
      assert.notDeepEqual(first, other)
    }))

  it.effect("loss: the configured fraction of messages is dropped", () =>
    Effect.gen(function*() {
      const received = yield* sendThousand({ loss: 0.3 })

      assert.isTrue(received.length > 600 && received.length < 800, `${received.length}`)
      assert.isTrue(ascending(received))
    }))

  it.effect("duplication: no message is lost, and the configured fraction arrives twice", () =>
    Effect.gen(function*() {
      const received = yield* sendThousand({ duplication: 0.3 })

      assert.strictEqual(new Set(received).size, 1000)
      assert.isTrue(received.length > 1200 && received.length < 1400, `${received.length}`)
    }))

  it.effect("reorder: all messages arrive, some out of order", () =>
    Effect.gen(function*() {
      const received = yield* sendThousand({ reorder: 0.1 })

      assert.strictEqual(new Set(received).size, 1000)
      assert.isFalse(ascending(received))
    }))

  it.effect("delay: accepts durations, at creation and in a change", () =>
    Effect.gen(function*() {
      const network = MemoryNetwork.make({ delay: ["1 second", "2 seconds"] })
      const [a, b] = yield* joinAll(network, "a", "b")
      a?.send("b", vote("a", 1))
      yield* network.change({ delay: ["10 millis", "20 millis"] })
      a?.send("b", vote("a", 2))
      yield* network.change({ loss: 0 })
      a?.send("b", vote("a", 3))

      yield* TestClock.adjust(999)
      assert.sameMembers(b?.received ?? [], [2, 3])
      yield* TestClock.adjust(1001)
      assert.deepStrictEqual(b?.received.slice(2), [1])
    }))

  it.effect("delay: each message arrives between the minimum and maximum delay", () =>
    Effect.gen(function*() {
      const [a, b] = yield* joinAll(MemoryNetwork.make({ delay: [10, 20] }), "a", "b")
      for (let term = 1; term <= 100; term++) a?.send("b", vote("a", term))

      yield* TestClock.adjust(9)
      assert.strictEqual(b?.received.length, 0)
      yield* TestClock.adjust(6)
      const halfway = b?.received.length ?? 0
      assert.isTrue(halfway > 0 && halfway < 100, `${halfway}`)
      yield* TestClock.adjust(5)
      assert.strictEqual(b?.received.length, 100)
    }))

  it.effect("a new setting applies to messages sent after the change", () =>
    Effect.gen(function*() {
      const network = MemoryNetwork.make()
      const [a, b] = yield* joinAll(network, "a", "b")

      yield* network.change({ loss: 1 })
      a?.send("b", vote("a", 1))
      yield* network.change({ loss: 0 })
      a?.send("b", vote("a", 2))
      yield* settle

      assert.deepStrictEqual(b?.received, [2])
    }))
})

describe("cutting", () => {
  /** Sends a message from each node to every other, and returns how many each received. */
  const broadcast = Effect.fnUntraced(
    function*(nodes: ReadonlyArray<Effect.Success<ReturnType<typeof joinAll>>[number]>) {
      const before = nodes.map(({ received }) => received.length)
      for (const from of nodes) for (const to of nodes) from.send(to.id, vote(from.id, 1))
      yield* settle
      return nodes.map(({ received }, index) => received.length - (before[index] ?? 0))
    }
  )

  it.effect("a partition keeps groups apart until it is healed", () =>
    Effect.gen(function*() {
      const network = MemoryNetwork.make()
      const nodes = yield* joinAll(network, "a", "b", "c", "d")

      yield* network.partition([["a"], ["b", "c"]])
      assert.deepStrictEqual(yield* broadcast(nodes), [0, 1, 1, 0])
      yield* network.partition([["a", "b"]])
      assert.deepStrictEqual(yield* broadcast(nodes), [1, 1, 1, 1])
      yield* network.heal
      assert.deepStrictEqual(yield* broadcast(nodes), [3, 3, 3, 3])
    }))

  it.effect("an isolated node neither sends nor receives until the network is healed", () =>
    Effect.gen(function*() {
      const network = MemoryNetwork.make()
      const nodes = yield* joinAll(network, "a", "b", "c")

      yield* network.isolate("b")

      assert.deepStrictEqual(yield* broadcast(nodes), [1, 0, 1])
      yield* network.heal
      assert.deepStrictEqual(yield* broadcast(nodes), [2, 2, 2])
    }))

  it.effect("a cut blocks one direction and drops the messages in flight", () =>
    Effect.gen(function*() {
      const network = MemoryNetwork.make({ delay: [5, 5] })
      const [a, b] = yield* joinAll(network, "a", "b")

      assert.isTrue(a?.send("b", vote("a", 1)))
      yield* network.cut("a", "b")
      assert.isTrue(a?.send("b", vote("a", 2)))
      b?.send("a", vote("b", 3))
      yield* settle

      assert.deepStrictEqual([a?.received, b?.received], [[3], []])
    }))

  it.effect("nodes that cannot reach each other do not learn each other's attributes", () =>
    Effect.gen(function*() {
      const network = MemoryNetwork.make()
      yield* network.cut("b", "a")
      const [a, b] = yield* joinAll(network, "a", "b")
      assert.isFalse(a?.send("b", vote("a", 1)))
      assert.deepStrictEqual(yield* b?.peers ?? Effect.succeed([]), [])

      yield* network.heal

      assert.isTrue(a?.send("b", vote("a", 2)))
    }))
})

describe("bounds", () => {
  it.effect("the number of messages in flight to one node is bounded", () =>
    Effect.gen(function*() {
      const [a, b] = yield* joinAll(MemoryNetwork.make({ delay: [1, 1], maxInFlight: 3 }), "a", "b")

      const sent = [1, 2, 3, 4].map((term) => a?.send("b", vote("a", term)))
      assert.deepStrictEqual(sent, [true, true, true, false])
      yield* settle

      assert.isTrue(a?.send("b", vote("a", 5)))
      yield* settle
      assert.deepStrictEqual(b?.received, [1, 2, 3, 5])
    }))

  it.effect("messages in flight to a node that leaves are lost, even if it rejoins", () =>
    Effect.gen(function*() {
      const network = MemoryNetwork.make({ delay: [5, 5] })
      const [a] = yield* joinAll(network, "a")
      yield* a?.setMembers([{ id: "b", address: "b" }]) ?? Effect.void
      const received: Array<number> = []
      const receive = ({ message }: Envelope) => void received.push(message.term)
      const scope = yield* Scope.make()
      yield* Scope.provide(network.join(self("b"), receive), scope)
      assert.isTrue(a?.send("b", vote("a", 1)))

      yield* Scope.close(scope, Exit.void)
      yield* network.join(self("b"), receive)
      a?.send("b", vote("a", 2))
      yield* settle

      assert.deepStrictEqual(received, [2])
    }))

  it.effect("messages in flight keep the sender's disk ID, even if the sender rejoins with another disk", () =>
    Effect.gen(function*() {
      const network = MemoryNetwork.make({ delay: [10, 10] })
      const received: Array<readonly [term: number, incarnation: number]> = []
      const b = yield* network.join(
        self("b"),
        ({ message }, incarnation) => void received.push([message.term, incarnation])
      )
      yield* b.setMembers([{ id: "a", address: "a" }])
      const early = yield* network.join({ ...self("a"), incarnation: 3 }, () => {})
      early.send("b", vote("a", 1))

      yield* network.kill("a")
      const late = yield* network.join({ ...self("a"), incarnation: 4 }, () => {})
      late.send("b", vote("a", 2))
      yield* settle

      assert.deepStrictEqual(received, [[1, 3], [2, 4]])
    }))

  it.effect("a node that stops is reported down after its last message, unless it is isolated", () =>
    Effect.gen(function*() {
      const network = MemoryNetwork.make({ delay: [10, 10] })
      const events: Array<string> = []
      const onPeerDown = (peer: string) => void events.push(`${peer} is down`)
      const b = yield* network.join({ ...self("b"), onPeerDown }, ({ message }) => void events.push(message._tag))
      yield* b.setMembers(["a", "c"].map((id) => ({ id, address: id })))

      yield* Effect.scoped(Effect.map(network.join(self("a"), () => {}), (a) => a.send("b", vote("a", 1))))
      yield* Effect.scoped(Effect.andThen(network.join(self("c"), () => {}), network.isolate("c")))
      yield* settle

      assert.deepStrictEqual(events, ["VoteReply", "a is down"])
    }))

  it.effect("two clusters may use the same node IDs", () =>
    Effect.gen(function*() {
      const network = MemoryNetwork.make()
      yield* network.join(self("a", "one"), () => {})
      yield* network.join(self("a", "two"), () => {})

      const error = yield* Effect.flip(network.join(self("a", "two"), () => {}))

      assert.include(error.message, "two/a is in use. Stop")
    }))
})

describe("layers", () => {
  it.effect("nodes on the same network reach each other", () =>
    Effect.gen(function*() {
      const transport = yield* Transport
      const network = yield* MemoryNetwork.MemoryNetwork

      yield* transport.join(self("a"), () => {})

      const { reason } = yield* Effect.flip(network.join(self("a"), () => {}))
      assert.strictEqual(reason._tag, "AddressInUse")
    }).pipe(
      Effect.provide(MemoryNetwork.layerTransport.pipe(Layer.provideMerge(MemoryNetwork.layer({ seed: 1, loss: 0.1 }))))
    ))
})

describe("a client", () => {
  it.effect("must dial again after a node has restarted", () =>
    Effect.gen(function*() {
      const network = MemoryNetwork.make()
      const client = yield* network.join({ ...self("c"), isClient: true }, () => {})
      const [start, dial] = [network.join(self("a"), () => {}), client.dial!({ address: "a" })]
      yield* Effect.scoped(Effect.andThen(start, dial))
      yield* start
      assert.isFalse(client.notes?.send("a", Uint8Array.of(1)))
      yield* dial
      assert.isTrue(client.notes?.send("a", Uint8Array.of(1)))
    }))

  it.effect("exchanges side-channel messages with the nodes it lists, but no Raft messages", () =>
    Effect.gen(function*() {
      const network = MemoryNetwork.make()
      const judge = () => "clients must not be checked"
      const received: Array<readonly [by: string, note: number, from: string, isClient: boolean]> = []
      const join = Effect.fnUntraced(function*(id: string, other: Partial<Self>) {
        const connection = yield* network.join({ ...self(id), ...other }, () => assert.fail("received a Raft message"))
        connection.notes?.listen((note, from, isClient) => received.push([id, note[0] ?? 0, from, isClient]))
        return connection
      })
      const [a, client] = [yield* join("a", { judge }), yield* join("c", { isClient: true, judge })]
      const other = yield* join("d", { isClient: true })
      yield* client.setMembers([{ id: "a", address: "a" }, { id: "d", address: "d" }])

      assert.isTrue(client.notes?.send("a", Uint8Array.of(1)))
      assert.isTrue(a.notes?.send("c", Uint8Array.of(2)))
      assert.isFalse(client.notes?.send("d", Uint8Array.of(3)) ?? true)
      assert.deepStrictEqual([client.send("a", vote("c", 1)), a.send("c", vote("a", 1))], [false, false])
      yield* settle

      assert.sameDeepMembers(received, [["a", 1, "c", true], ["c", 2, "a", false]])
      assert.deepStrictEqual([yield* a.peers, yield* other.peers], [[], []])
      assert.deepStrictEqual((yield* client.peers).map(({ id }) => id), ["a"])
    }))
})

describe("a rejected connection", () => {
  it.effect("is logged once by both nodes, with the reason", () =>
    Effect.gen(function*() {
      const lines: Array<unknown> = []
      const logger = Logger.make<unknown, void>(({ fiber }) => {
        const { detail, node, peer, reason } = fiber.getRef(References.CurrentLogAnnotations)
        lines.push([node, peer, reason, detail])
      })
      const network = MemoryNetwork.make()
      yield* Effect.gen(function*() {
        yield* network.join({ ...self("a"), judge: () => "b belongs to another cluster" }, () => {})
        const b = yield* network.join(self("b"), () => {})
        yield* b.setMembers([{ id: "a", address: "a" }])
        yield* settle
      }).pipe(Effect.provide(Logger.layer([logger])))

      const expected = ["Origin", "b belongs to another cluster"]
      assert.sameDeepMembers(lines, [["a", "b", ...expected], ["b", "a", ...expected]])
    }))
})
