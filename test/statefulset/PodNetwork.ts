/** Adds addresses to the memory network, which connects by ID: a node reaches only the ID that is at an address. */
import { Effect } from "effect"
import { MemoryNetwork } from "effect-raft"
import type { Connection, Transport } from "effect-raft/Transport"

/** The network interface of one process. */
export interface Endpoint {
  readonly pod: string
  readonly address: string
}

export class PodNetwork {
  readonly memory: MemoryNetwork.MemoryNetwork["Service"]
  /** The endpoint of each node and client, by ID. */
  readonly #endpoints = new Map<string, Endpoint>()
  /** The node at each address. */
  readonly #listeners = new Map<string, { readonly id: string; redial: Effect.Effect<void> }>()
  #cutOff: ReadonlyArray<string> = []

  constructor(seed: number) {
    this.memory = MemoryNetwork.make({ seed })
  }

  idAt(address: string): string | undefined {
    return this.#listeners.get(address)?.id
  }

  /** Separates these pods from the others, also after a restart. */
  partition(pods: ReadonlyArray<string>): Effect.Effect<void> {
    return Effect.suspend(() => {
      this.#cutOff = pods
      return this.memory.partition([[...this.#endpoints].flatMap(([id, { pod }]) => pods.includes(pod) ? [id] : [])])
    })
  }

  /** Closes what a killed process has left open. */
  close(endpoint: Endpoint): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      this.#listeners.delete(endpoint.address)
      for (const [id, owner] of this.#endpoints) {
        if (owner !== endpoint) continue
        this.#endpoints.delete(id)
        yield* this.memory.kill(id)
      }
    })
  }

  transportOf(endpoint: Endpoint): Transport["Service"] {
    return {
      join: (self, receive) =>
        Effect.gen({ self: this }, function*() {
          yield* Effect.acquireRelease(
            Effect.sync(() => this.#endpoints.set(self.node, endpoint)),
            () => Effect.sync(() => this.#endpoints.delete(self.node))
          )
          if (this.#cutOff.includes(endpoint.pod)) yield* this.partition(this.#cutOff)
          const connection = yield* this.memory.join(self, receive)
          if (self.isClient === true) return this.#asClient(connection)
          const listening = this.#listen(connection, self.node, endpoint.address)
          for (const { redial } of this.#listeners.values()) yield* redial
          return listening
        })
    }
  }

  #asClient({ dial, ...connection }: Connection): Connection {
    return dial === undefined ? connection : {
      ...connection,
      dial: ({ address, id }) =>
        Effect.suspend(() => {
          const found = this.idAt(address)
          return dial({ address, id: found === (id ?? found) ? found : undefined })
        })
    }
  }

  #listen(connection: Connection, id: string, address: string): Connection {
    const listener = { id, redial: Effect.void }
    this.#listeners.set(address, listener)
    return {
      ...connection,
      setMembers: (members, fallbacks = []) => {
        const all = [...members, ...fallbacks.filter((fallback) => members.some((each) => each.id === fallback.id))]
        listener.redial = Effect.suspend(() =>
          connection.setMembers(all.filter((each) => this.idAt(each.address) === each.id))
        )
        return listener.redial
      }
    }
  }
}
