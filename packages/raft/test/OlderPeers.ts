/** Makes a node appear to its peers as an older version. */
import { Record } from "effect"
import type { Transport } from "effect-raft/Transport"

/** Hides the node's feature level, which 0.5.0 does not advertise. */
export const asLevel1 = (transport: Transport["Service"]): Transport["Service"] => ({
  join: (self, receive) =>
    transport.join(
      { ...self, attributes: Record.map(self.attributes, (value) => value.replace(/ @level-\d+/, "")) },
      receive
    )
})
