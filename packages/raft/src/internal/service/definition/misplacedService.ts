/** The errors for a service in the wrong place, for programs that no compiler has checked. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Predicate from "effect/Predicate"

/**
 * Makes `Effect.provide` and `Layer.provide` die with the remedy, and not with "build is not a function". They call
 * Effect's internal method `build` on any value. If Effect renames that method, only this message is lost.
 */
export const rejectAsLayer = <A extends object>(value: A, id: string): A => {
  const message = `${id} is a service and not a Layer: list its layer in a node, as in ` +
    "RaftNode.serve([Counter.layer]), and provide that node"
  const build = () => Effect.die(new TypeError(message))
  return Object.defineProperty(value, "build", { value: build, writable: true, configurable: true })
}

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
