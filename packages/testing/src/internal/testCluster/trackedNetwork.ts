/** Records the faults that a scenario injects into its network, which does not report them itself. */
import type { MemoryNetwork } from "effect-raft/MemoryNetwork"
import * as Effect from "effect/Effect"

export interface TrackedNetwork {
  readonly network: MemoryNetwork["Service"]
  /** Whether messages pass between two nodes in both directions. Ignores random loss. */
  readonly areLinked: (one: string, other: string) => boolean
}

export const track = (network: MemoryNetwork["Service"]): TrackedNetwork => {
  /** The nodes that each cut or isolation involves. */
  let cuts: ReadonlyArray<ReadonlyArray<string>> = []
  let groups: ReadonlyArray<ReadonlyArray<string>> = []
  const groupOf = (id: string) => groups.findLastIndex((group) => group.includes(id))
  const addCut = (...ends: ReadonlyArray<string>) => () => void (cuts = [...cuts, ends])
  return {
    network: {
      ...network,
      isolate: (id) => Effect.map(network.isolate(id), addCut(id)),
      cut: (from, to, options) => Effect.map(network.cut(from, to, options), addCut(from, to)),
      partition: (next) => Effect.map(network.partition(next), () => void (groups = next)),
      heal: Effect.map(network.heal, () => {
        cuts = []
        groups = []
      })
    },
    areLinked: (one, other) =>
      groupOf(one) === groupOf(other) && !cuts.some((ends) => ends.every((id) => id === one || id === other))
  }
}
