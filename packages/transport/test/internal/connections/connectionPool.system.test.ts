/** Tests which connections a node keeps, without a network. */
import type { Hello } from "@effect-raft/transport/Handshake"
import { assert, describe, it } from "@effect/vitest"
import { clientName, Connections } from "../../../src/internal/connections/connectionPool.ts"
import type { Conversation } from "../../../src/internal/connections/conversation.ts"
import { connectionTo } from "../../conversations.ts"
import { someHello } from "../../RawPeer.ts"

/** Node `m` with two client slots, and the names of the connections that it has closed. */
const make = () => {
  const connections = new Connections("m", 2)
  const left: Array<string> = []
  /** Adds an inbound or outbound connection to a peer. */
  const connect = (name: string, node: string, fields: Partial<Hello> = {}, isDialled = false) => {
    const connection = connectionTo(node)
    connection.peer = { ...someHello, node, ...fields }
    Object.assign(connection, { leave: () => void left.push(name), ...(isDialled && { dialled: node }) })
    const rejection = connections.admit(connection)
    return { connection, rejection: rejection && `${rejection.code}: ${rejection.detail}` }
  }
  return { connections, left, connect }
}

describe("a node", () => {
  it("has one connection per peer, and remembers disconnected peers", () => {
    const { connections, left, connect } = make()
    const [first, second, other] = [
      connect("first", "a"),
      connect("second", "a", { incarnation: 2 }),
      connect("other", "b")
    ]
    assert.deepStrictEqual(left, ["first"])
    assert.strictEqual(connections.get("a"), second.connection)
    connections.dismiss(first.connection)
    assert.deepStrictEqual(connections.current, [second.connection, other.connection])

    if (second.connection.peer !== undefined) {
      second.connection.peer = { ...second.connection.peer, incarnation: 3 }
    }
    const incarnations = () => connections.peers.map(({ id, incarnation }) => `${id}${incarnation}`).sort()
    assert.deepStrictEqual(incarnations(), ["a3", "b1"])
    connections.dismiss(second.connection)
    assert.isUndefined(connections.get("a"))
    assert.deepStrictEqual(incarnations(), ["a3", "b1"])
  })

  it("keeps the connection dialled by the lower ID, unless the peer has restarted", () => {
    const { connections, left, connect } = make()
    const isKept = ({ connection }: { readonly connection: Conversation }) => connections.current.includes(connection)
    connect("m to z", "z", {}, true)
    assert.strictEqual(connect("z to m", "z").rejection, "Duplicate: z and m are already connected")
    assert.isTrue(isKept(connect("z to m, restarted", "z", { session: 2 })))
    assert.isTrue(isKept(connect("m to z again", "z", { session: 2 }, true)))
    connect("a to m", "a")
    assert.strictEqual(connect("m to a", "a", {}, true).rejection, "Duplicate: a and m are already connected")
    assert.deepStrictEqual(left, ["m to z", "z to m, restarted"])
  })

  it("keeps clients separate from nodes, and limits their number", () => {
    const { connections, left, connect } = make()
    const client = { isClient: true }
    const [first] = [connect("first", "c", client), connect("node", "c"), connect("second", "d", client)]
    const rejection = "Full: m has reached its limit of 2 clients"
    assert.strictEqual(connect("third", "e", client).rejection, rejection)
    const again = connect("first again", "c", client)
    assert.deepStrictEqual([again.rejection, left], [undefined, ["first"]])
    connections.dismiss(first.connection)
    assert.strictEqual(connections.client(clientName("c")), again.connection)
    assert.deepStrictEqual(connections.peers.map(({ id }) => id), ["c"])

    connections.dismiss(again.connection)
    assert.isUndefined(connections.client(clientName("c")))
    assert.isDefined(connections.get("c"))
    assert.isUndefined(connect("third", "e", client).rejection)
    // Operators have eight reserved slots, and may also use free client slots.
    const operators = Array.from({ length: 9 }, (_, index) => connect("", `operator-${index}`, client).rejection)
    assert.deepStrictEqual(operators, [...Array.from({ length: 8 }, () => undefined), rejection])
    connections.dismiss(again.connection)
    assert.strictEqual(connect("fourth", "f", client).rejection, rejection)
  })

  it("that accepts no clients also accepts no operators", () => {
    const connection = connectionTo("operator-1")
    connection.peer = { ...someHello, node: "operator-1", isClient: true }
    assert.strictEqual(new Connections("m", 0).admit(connection)?.code, "Full")
  })
})
