/** The HTTP addresses of all nodes. They need no configuration: each node advertises its own as peer metadata. */
import { Effect } from "effect"
import type * as Raft from "effect-raft/Raft"
import type { NodeAddress } from "./Reply.ts"

export interface Peers {
  /** This node and every node that has connected to it so far. */
  readonly all: Effect.Effect<ReadonlyArray<NodeAddress>>
  /** The ID of a member that runs an older version without conditional writes, if any. */
  readonly withoutConditions: Effect.Effect<string | undefined>
}

/** The peer metadata that a node sends in its handshake. */
export const attributes = (http: string) => ({ http, conditions: "1" })

export const make = (self: NodeAddress, raft: Raft.Raft["Service"]): Peers => ({
  all: Effect.map(raft.peers, (peers) => [
    self,
    ...peers.flatMap(({ attributes: { http }, id }) => id === self.id || http === undefined ? [] : [{ id, http }])
  ]),
  withoutConditions: Effect.map(
    Effect.all([raft.peers, raft.status]),
    ([peers, { members }]) =>
      peers.find(({ attributes: { conditions }, id }) =>
        conditions === undefined && id !== self.id && members.some((member) => member.id === id)
      )?.id
  )
})
