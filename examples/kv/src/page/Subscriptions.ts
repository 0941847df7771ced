/**
 * Subscribes to every node. Each node reports the addresses of its peers, so the dashboard survives the loss of any
 * node.
 */
import * as Cluster from "./Cluster.ts"
import { EventStream } from "./EventStream.ts"
import type { NodeAddress, Sample } from "./Sample.ts"

/** Shifts remote timestamps to the local clock. */
export const shift = <A extends { readonly at: number }>(items: ReadonlyArray<A>, by: number): ReadonlyArray<A> =>
  items.map((each) => ({ ...each, at: each.at + by }))

const shiftSamples = (samples: ReadonlyArray<Sample>, by: number): ReadonlyArray<Sample> =>
  shift(samples, by).map((sample) =>
    sample.writes === null ? sample : { ...sample, writes: { ...sample.writes, since: sample.writes.since + by } }
  )

export class Subscriptions {
  nodes: Cluster.Nodes = new Map()
  readonly #streams = new Map<string, { readonly http: string; readonly stream: EventStream }>()
  readonly #onUpdate: () => void

  constructor(onUpdate: () => void) {
    this.#onUpdate = onUpdate
  }

  /** Subscribes to a node, unless already subscribed. `url` overrides the URL of its event stream. */
  subscribe({ http, id }: NodeAddress, url = `http://${http}/page/live`): void {
    this.nodes = Cluster.setAddress(this.nodes, { http, id })
    const known = this.#streams.get(id)
    if (known?.http === http) return
    known?.stream.close()
    let clockOffset = 0
    const update = (change: (nodes: Cluster.Nodes) => Cluster.Nodes) => {
      this.nodes = change(this.nodes)
      this.#onUpdate()
    }
    const stream = new EventStream(url, {
      hello: ({ now }) => {
        clockOffset = Date.now() - now
      },
      nodes: (addresses) => {
        for (const address of addresses) this.subscribe(address)
      },
      samples: (samples) =>
        update((nodes) => Cluster.addSamples(nodes, id, shiftSamples(samples, clockOffset), Date.now())),
      tidings: (events) => update((nodes) => Cluster.addEvents(nodes, id, shift(events, clockOffset)))
    }, () => update((nodes) => Cluster.disconnect(nodes, id)))
    this.#streams.set(id, { http, stream })
  }
}
