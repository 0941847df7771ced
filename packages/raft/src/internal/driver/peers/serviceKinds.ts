/**
 * Detects two members that run different kinds of service, for example if one runs only SQL and the other only typed
 * services. Each would skip the other's commands, and a snapshot would then drop those commands from the log.
 */
import * as Attachment from "../../primitives/attachment.ts"

/** The handshake's words for typed services, for a part with `recognizes`, and for any other part. */
const all = ["@typed", "@unprefixed", "@prefixed"] as const

export type ServiceKind = typeof all[number]

/** Attached to the `StateMachine` of a node that hosts services. */
export const serviceKinds = Attachment.make<ReadonlyArray<ServiceKind>>("serviceKinds")

/**
 * Whether a peer advertises kinds, but none of this node's. Older versions and plain state machines advertise no kind.
 */
export const areDisjoint = (own: ReadonlyArray<ServiceKind>, words: ReadonlyArray<string>): boolean => {
  const advertised = all.filter((kind) => words.includes(kind))
  return own.length > 0 && advertised.length > 0 && !advertised.some((kind) => own.includes(kind))
}
