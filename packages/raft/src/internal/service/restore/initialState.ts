/** Normalizes an initial state, and detects content that normalization drops. */
import { crc32 } from "../../../shared/Checksum.ts"
import { isChecked, type ServiceHashes } from "../../machine/replayTrace.ts"
import { tryOr } from "../../primitives/resourceErrors.ts"
import { withoutPauses } from "../../primitives/withoutPauses.ts"
import { messageOf } from "../../reporting/defects.ts"
import { findInheritedField, findLostField, isAmbiguous } from "../../schema/codec/lossless/ambiguousUnions.ts"
import { type Accept, losses, Rejection } from "../../state/normalize/stateRule.ts"
import type { Described } from "../definition/registry.ts"
import type { StateCodec } from "../format/stateMigrations.ts"
import { restored, stabilize } from "./stabilize.ts"

export interface Service {
  readonly described: Described
  readonly initial: unknown
  readonly snapshots: StateCodec
}

/** Normalizes an initial state, even if it loses content. The node warns about such a state at startup. */
export const normalizeInitial = ({ described: { codecs }, initial, snapshots }: Service): unknown => {
  try {
    // Members of every release must derive the same state.
    const findings = { invalid: undefined, comparesProperties: true, tolerated: losses }
    return codecs.rules.normalized(undefined, initial, findings)
  } catch (error) {
    if (!Rejection.is(error)) throw error
    return withoutPauses(stabilize(snapshots, initial))
  }
}

/**
 * Hashes the initial states of the application's services. A state that holds a generated value, such as a random ID,
 * has another hash in each process. A state that cannot be hashed is omitted.
 */
export const hashInitialStates = (services: ReadonlyArray<Service>): ServiceHashes => {
  const hashOf = (service: Service) => {
    const { bytes, form } = service.snapshots.keep(normalizeInitial(service), "normalized")
    const sum = Array.from(bytes()).reduce((earlier, chunk) => crc32(chunk, earlier), 0)
    return [[service.described.id, `${form} ${sum}`] as const]
  }
  const own = services.filter(({ described }) => isChecked(described.id))
  return Object.fromEntries(own.flatMap((service) => tryOr(() => hashOf(service), [])))
}

/** Describes a field of an initial state that a union drops. Only this loss prevents a bootstrap. */
export const findInitialLoss = (service: Service): string | undefined => {
  const { described: { id, state: { ast } }, initial, snapshots } = service
  const search = () =>
    findLostField(ast, initial, normalizeInitial(service))
      ?? findLostField(ast, initial, withoutPauses(restored(snapshots, initial, "unchecked")))
  // Ignore errors, because `warningsOf` reports a state that cannot be encoded.
  const lost = isAmbiguous(ast) ? tryOr(search, undefined) : undefined
  return lost && `the initial state of ${id} ${lost}`
}

/** The warnings about an initial state. */
export const warningsOf = (service: Service): ReadonlyArray<string> =>
  [findInitialLoss(service) ?? findRejection(service), findInherited(service)].filter((each) => each !== undefined)

/** Checks the initial state as if a command had returned it. */
const findRejection = ({ described: { codecs: { rules }, id }, initial }: Service): string | undefined => {
  const problem = `the initial state of ${id} does not round-trip through a snapshot`
  const reason = rejectionOf(rules.normalized, initial)
  if (reason !== undefined) return `${problem}: ${reason}`
  // The legacy rule skips unchanged objects, so it rejects the state only on members that have restored a snapshot.
  const legacy = rejectionOf(rules.legacy, initial)
  return legacy && `without normalization, ${problem}, so a command that returns it can make members diverge. ` +
      `Use another value unless normalization is enabled: ${legacy}`
}

const rejectionOf = (accept: Accept, state: unknown): string | undefined => {
  try {
    accept(undefined, state, { invalid: undefined })
    return undefined
  } catch (error) {
    return messageOf(error)
  }
}

/**
 * Reports a getter or inherited field in the initial state. Older snapshots omit such a field, and another member may
 * have restored an older snapshot. Keeping the field could therefore make the members diverge.
 */
const findInherited = ({ described: { id, state }, initial }: Service): string | undefined => {
  try {
    const path = findInheritedField(state.ast, initial)
    return path && `the initial state of ${id} may lose ${path}, which is a getter or inherited. Use a plain object`
  } catch {
    // Skip this warning if the state is too deep or a getter throws. That state cannot be encoded at all.
    return undefined
  }
}
