/**
 * Lets `@effect-raft/node` give a node the list in `RAFT_PEERS`, which has the names of hosts instead of node IDs.
 *
 * @since 0.10.0
 */
import * as Context from "effect/Context"

export interface PeerList {
  /** The addresses to try if a member does not respond at its stored address. */
  readonly addressesOf: (id: string) => ReadonlyArray<string>
}

/** If it is set while a node is built, it takes the place of the list in `bootstrap`. */
export const PeerList = Context.Reference<PeerList | undefined>("effect-raft/PeerList", {
  defaultValue: () => undefined
})
