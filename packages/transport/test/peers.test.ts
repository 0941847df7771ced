/** Which connections a node keeps, without any network. */
import type { Hello } from "@effect-raft/transport/Handshake"
import { assert, describe, it } from "@effect/vitest"
import { clientName, Connections } from "../src/internal/connections/connectionPool.ts"
import type { Conversation } from "../src/internal/connections/conversation.ts"
import { conversationWith } from "./conversations.ts"
import { someHello } from "./RawPeer.ts"

/** The node `m` with places for two clients, and the names of the connections that it has ended. */
const make = () => {
  const connections = new Connections("m", 2)
  const left: Array<string> = []
  /** A connection to a peer, which `m` has dialled or not. */
  const meet = (name: string, node: string, said: Partial<Hello> = {}, isDialled = false) => {
    const conversation = conversationWith(node)
    conversation.peer = { ...someHello, node, ...said }
    Object.assign(conversation, { leave: () => void left.push(name), ...(isDialled && { dialled: node }) })
    const refusal = connections.admit(conversation)
    return { conversation, refusal: refusal && `${refusal.code}: ${refusal.detail}` }
  }
  return { connections, left, meet }
}

describe("a node", () => {
  it("has one connection to each peer, and remembers those that have gone", () => {
    const { connections, left, meet } = make()
    const [first, second, other] = [meet("first", "a"), meet("second", "a", { incarnation: 2 }), meet("other", "b")]
    assert.deepStrictEqual(left, ["first"])
    assert.strictEqual(connections.get("a"), second.conversation)
    connections.dismiss(first.conversation)
    assert.deepStrictEqual(connections.current, [second.conversation, other.conversation])

    if (second.conversation.peer !== undefined) {
      second.conversation.peer = { ...second.conversation.peer, incarnation: 3 }
    }
    const incarnations = () => connections.met.map(({ id, incarnation }) => `${id}${incarnation}`).sort()
    assert.deepStrictEqual(incarnations(), ["a3", "b1"])
    connections.dismiss(second.conversation)
    assert.isUndefined(connections.get("a"))
    assert.deepStrictEqual(incarnations(), ["a3", "b1"])
  })

  it("keeps the connection that the lesser name has dialled, unless the peer was restarted", () => {
    const { connections, left, meet } = make()
    const isKept = ({ conversation }: { readonly conversation: Conversation }) =>
      connections.current.includes(conversation)
    meet("m to z", "z", {}, true)
    assert.strictEqual(meet("z to m", "z").refusal, "Duplicate: z and m are connected already")
    assert.isTrue(isKept(meet("z to m, restarted", "z", { session: 2 })))
    assert.isTrue(isKept(meet("m to z again", "z", { session: 2 }, true)))
    meet("a to m", "a")
    assert.strictEqual(meet("m to a", "a", {}, true).refusal, "Duplicate: a and m are connected already")
    assert.deepStrictEqual(left, ["m to z", "z to m, restarted"])
  })

  it("keeps clients apart from nodes, and has a bounded number of them", () => {
    const { connections, left, meet } = make()
    const client = { isClient: true }
    const [first] = [meet("first", "c", client), meet("node", "c"), meet("second", "d", client)]
    const refusal = "Full: m has 2 clients, and accepts no more"
    assert.strictEqual(meet("third", "e", client).refusal, refusal)
    const again = meet("first again", "c", client)
    assert.deepStrictEqual([again.refusal, left], [undefined, ["first"]])
    connections.dismiss(first.conversation)
    assert.strictEqual(connections.client(clientName("c")), again.conversation)
    assert.deepStrictEqual(connections.met.map(({ id }) => id), ["c"])

    connections.dismiss(again.conversation)
    assert.isUndefined(connections.client(clientName("c")))
    assert.isDefined(connections.get("c"))
    assert.isUndefined(meet("third", "e", client).refusal)
    // Operators have eight places of their own, and may use those that are free.
    const operators = Array.from({ length: 9 }, (_, place) => meet("", `operator-${place}`, client).refusal)
    assert.deepStrictEqual(operators, [...Array.from({ length: 8 }, () => undefined), refusal])
    connections.dismiss(again.conversation)
    assert.strictEqual(meet("fourth", "f", client).refusal, refusal)
  })

  it("that accepts no clients accepts no operators, either", () => {
    const conversation = conversationWith("operator-1")
    conversation.peer = { ...someHello, node: "operator-1", isClient: true }
    assert.strictEqual(new Connections("m", 0).admit(conversation)?.code, "Full")
  })
})
