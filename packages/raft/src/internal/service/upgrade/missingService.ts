/** Explains why the cluster has not enabled a typed service, based on the commands that a member advertises. */
import type { OtherMember } from "../../../StateMachine.ts"
import { commandsAttribute, digestsAttribute } from "../../capabilities/peerAttributes.ts"
import type { Described } from "../definition/registry.ts"
import { advertisedNames } from "./commandCompatibility.ts"

/** Why a service must wait for a member. */
export interface Diagnosis {
  readonly reason: string
  /** Whether the member runs a version without the service. */
  readonly isMissing?: true
}

const lacks = ({ id }: OtherMember): Diagnosis => ({ reason: `${id} does not advertise the service`, isMissing: true })

/** Reports a member without any typed service. */
export const diagnoseFirst = (member: OtherMember): Diagnosis | undefined =>
  commandsAttribute in member.attributes || digestsAttribute in member.attributes ? undefined : lacks(member)

/**
 * Reports a member that lacks `service`, or that lists `service` as its first service. `first` is this node's first
 * service.
 */
export const diagnoseLater = (service: Described, first: Described) => (member: OtherMember): Diagnosis | undefined => {
  const names = advertisedNames(member)
  if (names === undefined) return diagnoseFirst(member)
  const has = ({ commands }: Described, prefix = "") =>
    Object.keys(commands).some((tag) => names.includes(prefix + tag))
  if (has(service, `${service.id}/`)) return undefined
  if (service === first && Object.keys(first.commands).every((tag) => names.includes(tag))) return undefined
  if (!has(service) || has(first)) return lacks(member)
  const reason = `${member.id} appears to list ${service.id} first, but this node lists ${first.id} first. ` +
    "Keep the original first typed service first in Replicated.node"
  return { reason }
}
