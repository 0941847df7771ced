/**
 * Compares the lists of parts of two versions. It never opens a part, because doing so would use the application's own
 * files.
 */
import type * as Part from "effect-raft/Part"
import type * as Replicated from "effect-raft/Replicated"

export type Layers = ReadonlyArray<Replicated.NodeLayer<never>>

const isPart = (layer: Layers[number]): layer is Part.PartLayer<never> => "definition" in layer

const definitionsOf = (layers: Layers) => layers.filter(isPart).map(({ definition }) => definition)

export const typed = (layers: Layers): Layers => layers.filter((layer) => !isPart(layer))

/** Returns the IDs of the parts that both versions run. */
export const shared = (left: Layers, right: Layers): ReadonlyArray<string> =>
  definitionsOf(left).map(({ id }) => id).filter((id) => definitionsOf(right).some((other) => other.id === id))

/** Returns why a node that is upgraded to `to` cannot read the log of a cluster that ran `from`. */
export const obstacle = (from: Layers, to: Layers): string | undefined => {
  for (const { id, recognizes } of definitionsOf(from)) {
    const next = definitionsOf(to).find((other) => other.id === id)
    if (next === undefined) return `all members run ${id}, but the new version does not`
    if ((next.recognizes === undefined) !== (recognizes === undefined)) {
      return `only one version of ${id} has \`recognizes\`, so the versions log its commands in different formats`
    }
  }
  return undefined
}
