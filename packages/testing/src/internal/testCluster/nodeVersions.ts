/** Which release of the program each node runs. */
import type * as Raft from "effect-raft/Raft"
import * as Replicated from "effect-raft/Replicated"
import type { Storage } from "effect-raft/Storage"
import type { Transport, TransportError } from "effect-raft/Transport"
import * as Effect from "effect/Effect"
import type * as Layer from "effect/Layer"
import * as Random from "effect/Random"

/** A release of the nodes of a service, and of the clients that came with it. */
export interface Release<Self> {
  readonly layer: (options: Raft.Options) => Layer.Layer<Self | Raft.Raft, unknown, Storage | Transport>
  /** `Replicated.answer` of the release, if it has another release of effect-raft. */
  readonly answer?: typeof Replicated.answer
  /** Makes clients outside of the cluster. The default is `Replicated.client` with the service that is tested. */
  readonly client?: (options: Replicated.ClientOptions) => Layer.Layer<Self, TransportError, Transport>
  /** Makes clients over HTTP. The default is `Replicated.clientHttp` with the service that is tested. */
  readonly clientHttp?: (options: Replicated.HttpClientOptions) => Layer.Layer<Self>
}

export class Releases<Self> {
  /** From the earliest to the newest. */
  private readonly all: ReadonlyArray<Release<Self>>
  /** The place of the release of each node. The nodes begin with the earliest one. */
  private readonly places = new Map<string, number>()

  constructor(all: ReadonlyArray<Release<Self>>) {
    this.all = all
  }

  layerOf(id: string, options: Raft.Options) {
    const release = this.all[this.places.get(id) ?? 0]
    if (release === undefined) throw new Error("there is no release")
    return release.layer(options)
  }

  answerOf(id: string): typeof Replicated.answer {
    return this.all[this.places.get(id) ?? 0]?.answer ?? Replicated.answer
  }

  /** The release of the client at this place. All releases take turns. */
  ofClient(place: number): Pick<Release<Self>, "client" | "clientHttp"> {
    return this.all[this.all.length - 1 - place % this.all.length] ?? {}
  }

  /** A new node has the release of the one whose place it takes. */
  inherit(id: string, successor: string): void {
    this.places.set(successor, this.places.get(id) ?? 0)
  }

  /**
   * Chooses another release for the next start of a node. One node keeps the earliest: once all nodes are newer, they
   * may write what it cannot read.
   */
  readonly change = Effect.fnUntraced({ self: this }, function*(id: string, ids: ReadonlyArray<string>) {
    const isKept = ids.some((each) => each !== id && (this.places.get(each) ?? 0) === 0)
    this.places.set(id, isKept ? yield* Random.nextIntBetween(0, this.all.length - 1) : 0)
  })

  /** Chooses the newest release for the next start of a node. Returns whether the node has another one. */
  finish(id: string): boolean {
    const newest = this.all.length - 1
    const isBehind = (this.places.get(id) ?? 0) < newest
    this.places.set(id, newest)
    return isBehind
  }
}
