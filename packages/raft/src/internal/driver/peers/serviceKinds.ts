/**
 * Detects two members that run different kinds of service, for example if one runs only SQL and the other only typed
 * services. Each would skip the other's commands, and a snapshot would then drop those commands from the log.
 */
import { machinesIn } from "../../capabilities/serviceCapabilities.ts"

/**
 * The kinds that a node can advertise in the handshake. `@typed` is a `Replicated` service. `@unprefixed` is a part
 * that identifies its commands with `Part.recognizes`. `@prefixed` is any other part.
 */
const all = ["@typed", "@unprefixed", "@prefixed"] as const

export type ServiceKind = typeof all[number]

/** Whether a peer shows that it does not run a state machine. A peer with only one advertises just its kind. */
export const lacks = (capabilities: ReadonlyArray<string>, id: string, kind: ServiceKind): boolean => {
  const ids = machinesIn(capabilities)
  return ids.length > 0 ? !ids.includes(id) : areDisjoint([kind], capabilities)
}

/**
 * Whether the service kinds of this node and a peer are disjoint. Returns false if either node advertises no kinds, as
 * a plain state machine does.
 */
export const areDisjoint = (own: ReadonlyArray<ServiceKind>, words: ReadonlyArray<string>): boolean => {
  const advertised = all.filter((kind) => words.includes(kind))
  return own.length > 0 && advertised.length > 0 && !advertised.some((kind) => own.includes(kind))
}
