/** Stands in for mutual TLS on a simulated network: its nodes learn which caller each remote client is. */
import type { Caller, Notes, Transport } from "effect-raft/Transport"
import * as Effect from "effect/Effect"

type Join = Transport["Service"]["join"]

export class Callers {
  /** The caller of each client, by the client's ID. */
  readonly #byClient = new Map<string, Caller>()

  /** The transport of a client that has a certificate for `names`. */
  ofClient(join: Join, names: ReadonlyArray<string>): Transport["Service"] {
    return {
      join: (self, receive) =>
        Effect.suspend(() => {
          this.#byClient.set(self.node, { names })
          return join(self, receive)
        })
    }
  }

  /** The transport of a node, which passes the caller with each of a client's messages. */
  ofNode(join: Join): Transport["Service"] {
    const identify = (notes: Notes): Notes => ({
      ...notes,
      listen: (receive) =>
        notes.listen((note, from, isClient, isOperator) =>
          receive(note, from, isClient, isOperator, this.#byClient.get(from))
        )
    })
    return {
      join: (self, receive) =>
        Effect.map(join(self, receive), (connection) => ({
          ...connection,
          ...connection.notes && { notes: identify(connection.notes) }
        }))
    }
  }
}
