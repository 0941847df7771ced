/** Normalizes an initial state, and detects content that normalization drops. */
import { messageOf } from "../../primitives/defects.ts"
import {
  findInheritedField,
  findLostContent,
  findLostField,
  isAmbiguous,
  mayLoseContent
} from "../codec/ambiguousUnions.ts"
import type { Described } from "../registry.ts"
import { tryOr } from "../resourceErrors.ts"
import type { StateCodec } from "../upgrade/stateMigrations.ts"
import { matchesExactly } from "./roundTripCheck.ts"
import { restored, stabilize } from "./stabilize.ts"
import { type Accept, type Findings, Rejection } from "./stateRule.ts"

interface Service {
  readonly described: Described
  readonly initial: unknown
  readonly snapshots: StateCodec
}

/**
 * Normalizes an initial state that snapshots omit. If normalization rejects the state, returns it unchanged; the node
 * warns at startup.
 */
export const normalizeInitial = (
  { described: { codecs }, initial, snapshots }: Service,
  { checksValues, usesDeclared }: Pick<Findings, "checksValues" | "usesDeclared">
): unknown => {
  for (const keepsFields of usesDeclared === true ? [true, false] : [false]) {
    try {
      const normalized = codecs.rules.normalize(undefined, initial, { invalid: undefined, keepsFields })
      return checksValues === true ? stabilize(codecs, snapshots, normalized, "exact") : normalized
    } catch (error) {
      if (!Rejection.is(error)) throw error
    }
  }
  return initial
}

/** Whether normalizing an initial state gives a different result than restoring it from a legacy-rule snapshot. */
export const changesInitial = (service: Service): boolean => {
  const { described: { codecs, state }, initial, snapshots } = service
  const hashOf = (value: unknown) => [...snapshots.keep(value, "legacy").bytes()].join("")
  try {
    // An undeclared property changes which union member the legacy codec selects for values that commands add later.
    if (codecs.isAmbiguous && !matchesExactly(state)(initial, { invalid: undefined })) return true
    const normalized = stabilize(codecs, snapshots, normalizeInitial(service, { checksValues: true }), "tagged")
    return findInherited(service) !== undefined || hashOf(normalized) !== hashOf(initial)
  } catch {
    // A state that is too deep or cannot be encoded must not prevent the start. The node warns about it.
    return false
  }
}

/** Describes a field of a service's initial state that a union drops when normalization starts. */
export const findInitialLoss = (service: Service): string | undefined =>
  isAmbiguous(service.described.state.ast) ? findWith(findLostField, service) : undefined

/**
 * Describes a loss that `findInitialLoss` does not report, such as a value that loses its type. Such a loss must not
 * prevent a bootstrap, because older versions allow it.
 */
export const findToleratedLoss = (service: Service): string | undefined => {
  if (findInitialLoss(service) !== undefined) return findInherited(service)
  const inUnion = mayLoseContent(service.described.state.ast) ? findWith(findLostContent, service) : undefined
  return inUnion ?? findInherited(service) ?? findRejected(service) ?? findLegacyRejection(service)
}

/**
 * Describes why the legacy rule rejects an initial state that normalization accepts. The legacy rule skips unchanged
 * objects, so a command that returns to the initial state would fail only on the members that have restored a snapshot.
 */
const findLegacyRejection = ({ described: { codecs: { rules }, id }, initial }: Service): string | undefined => {
  const reason = rejectionOf(rules.legacy, initial)
  if (reason === undefined || rejectionOf(rules.normalize, initial) !== undefined) return undefined
  return `without normalization, the initial state of ${id} does not round-trip through a snapshot, so a command that ` +
    `returns it can make members diverge. Use another value unless normalization is enabled: ${reason}`
}

const rejectionOf = (accept: Accept, state: unknown, options?: Partial<Findings>): string | undefined => {
  try {
    accept(undefined, state, { invalid: undefined, ...options })
    return undefined
  } catch (error) {
    return messageOf(error)
  }
}

/**
 * Checks the initial state as if a command had returned it, and describes why it would be rejected. Skips the cases
 * that `serviceNode.ts` already warns about.
 */
const findRejected = ({ described: { codecs, id }, initial }: Service): string | undefined => {
  const { normalize } = codecs.rules
  const reason = rejectionOf(normalize, initial, {
    checksNumericKeys: true,
    checksTypes: true,
    checksValues: true,
    keepsFields: true
  })
  if (reason === undefined || rejectionOf(normalize, initial) !== undefined) return undefined
  return `the initial state of ${id} does not round-trip through a snapshot: ${reason}`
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

const findWith = (find: typeof findLostField, { described, initial, snapshots }: Service): string | undefined => {
  const { codecs, id, state: { ast } } = described
  const search = () =>
    find(ast, initial, stabilize(codecs, snapshots, initial)) ?? find(ast, initial, restored(snapshots, initial))
  // Ignore errors, because the node already warns at startup about a state that cannot be encoded.
  const lost = tryOr(search, undefined)
  return lost === undefined ? undefined : `the initial state of ${id} ${lost}`
}
