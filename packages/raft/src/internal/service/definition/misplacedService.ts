/** The error for a mistake in a node's list, for programs that no compiler has checked. */
import * as Layer from "effect/Layer"
import * as Predicate from "effect/Predicate"

const nameOf = (value: unknown): string => {
  if (Predicate.hasProperty(value, "key")) return `the class of ${String(value.key)}`
  return Layer.isLayer(value) ? "an ordinary Layer" : `another ${typeof value}`
}

/** The error for an element of a node's list that is not the layer of a service. */
export const notListable = (value: unknown): TypeError =>
  new TypeError(
    `a node needs the layers of its services, as in RaftNode.serve([Counter.layer, Sql.service()]), but its list has ${
      nameOf(value)
    }`
  )
