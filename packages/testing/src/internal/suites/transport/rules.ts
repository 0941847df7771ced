/** What `TransportTest` reports for a failed or skipped case. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"

/** The rules as the documentation of `Transport` states them. A test compares the two. */
export const rules = {
  Integrity: "A message arrives unchanged, with its sender's ID and its entries or chunk, also if it has 4 MB.",
  Ownership: "The node keeps the bytes of each message and note that it receives, and of each message that it " +
    "sends. The transport never changes them or reuses their buffers.",
  "Re-entrancy": "`receive` is never called during a `send` or during another `receive`.",
  Isolation: "A node with another cluster name receives nothing, is not in `peers`, and `send` to it returns " +
    "`false`.",
  Sending: "`send` returns `false` for this node and for a node that is unknown, has not joined, or has " +
    "disconnected.",
  Handshake: "`peers` has each peer's latest disk ID and attributes, also after it disconnects, and `receive` " +
    "gets the sender's disk ID.",
  Reconnection: "The transport keeps trying to connect to each member, also one that starts late or restarts.",
  Scope: "Until the scope closes, a second `join` of the node fails with `AddressInUse`. Afterwards the " +
    "connection neither sends nor receives.",
  Members: "Two nodes can send to each other if either lists the other in `setMembers`, and disconnect once " +
    "neither does.",
  Addresses: "When `setMembers` gives a member another address, the transport connects to that address.",
  "Cluster ID": "With `introduce`, the sender's `past` reaches `receive` and `peers`, and a changed value arrives " +
    "before any later message.",
  Validation: "With `introduce`, `judge` runs once per handshake and after either node calls `introduce`. A " +
    "rejected peer is disconnected and retried, and its messages are not delivered.",
  Notes: "A note arrives unchanged, even an empty one, and only at the callback of `notes.listen`. " +
    "`notes.send` returns `false` for this node and for an unknown node.",
  "Note limit": "Queued notes have their own limit, below 1 GB. Beyond it `notes.send` returns `false`, while " +
    "`send` still accepts Raft messages.",
  Dialling: "`dial` returns the node's ID once notes can be sent. It fails with `Cluster` for another cluster " +
    "name, `Absent` if no node is there, and `Name` or `Absent` for another ID."
}

export type Rule = keyof typeof rules

const risks = {
  introduce: "nodes do not compare cluster IDs, so a node from another cluster with the same name can connect " +
    "and corrupt the log",
  notes: "followers cannot forward commands, so writes, locks and migrations work only on the leader. " +
    "Members cannot compare their states, and remote clients and operators cannot connect",
  fallbacks: "a cluster cannot reconnect after all its members change address at the same time",
  dial: "clients and operators must supply node IDs, and get no reason for a failed connection"
}

export type Feature = keyof typeof risks

export const riskOf = (feature: Feature): string => `the transport lacks \`${feature}\`: ${risks[feature]}`

/** Names the rule in any failure of `check`. The original error, with its diff and stack, becomes the cause. */
export const checking = <A, E, R>(rule: Rule, check: Effect.Effect<A, E, R>): Effect.Effect<A, never, R> =>
  Effect.catchCause(check, (failure) => {
    const cause = Cause.squash(failure)
    return Effect.die(new Error(`the transport breaks the rule "${rule}": ${rules[rule]}\n${String(cause)}`, { cause }))
  })
