/**
 * The rule for states: after every command, taking a snapshot and restoring it must reproduce the live state. Otherwise
 * the command fails. `normalize.ts` implements the rule.
 *
 * A replay of the log must fail the same commands as the original run. The rule therefore starts at the log entry that
 * enables `capability`. Earlier entries use the older checks in the `legacy` folder.
 */

/** The capability that enables normalization; see `StateMachine.abilities`. */
export const capability = "effect-raft/normalized-states"

/**
 * Once this capability is enabled, members encode and decode the state until it stops changing; see `stabilize.ts`. A
 * node requests the capability only if a snapshot would change its initial state. Unaffected clusters can therefore
 * still roll back to a version without the capability.
 */
export const stableCapability = "effect-raft/stable-states"

/**
 * Once this capability is enabled, a command fails if a union schema would drop a field of the new state; see
 * `ambiguousUnions.ts`. A node requests the capability only if its state schema has such a union.
 */
export const unionCapability = "effect-raft/union-fields"

/**
 * If the JSON omits a union's tag, a snapshot may restore a value as the wrong union member. Once this capability is
 * enabled, a command that stores such a value fails. A node requests the capability only if its state schema is
 * affected.
 */
export const tagCapability = "effect-raft/encoded-tags"

/**
 * Once this capability is enabled:
 *
 * - A command fails if a union would change a value's type, such as a date to an empty struct or to `Schema.Void`.
 * - A command fails if it stores a subclass instance under the base class's schema and a field would be lost.
 * - States are checked with the corrected depth test; see `depthLimit.ts`.
 *
 * A node requests the capability only if its state schema is affected.
 */
export const typeCapability = "effect-raft/exact-types"

/**
 * Once this capability is enabled:
 *
 * - Normalization keeps inherited fields, such as getters.
 * - A tuple may have an element that a transformation omits from the JSON.
 * - A record drops an entry whose template literal key is invalid. A command that stores such an entry fails.
 * - A value and its round trip are compared by their declared data; see `declaredData.ts`.
 * - A command fails if a class's constructor changes a field when the instance is rebuilt.
 * - A command fails if a restore would change the snapshot text of a new value; see `fixedPoint.ts`.
 * - A node always rejects a snapshot with an unknown field.
 *
 * Every node requests the capability, because any struct may be affected.
 */
export const fieldCapability = "effect-raft/exact-fields"

/**
 * Once this capability is enabled:
 *
 * - A command fails if a snapshot would restore a union with a bigint tag as another member.
 * - A command fails if a value under an empty struct exceeds the depth limit.
 * - Error objects that are already in the state are normalized again, so their own fields match a restored copy's.
 *
 * A node requests the capability only if its state schema is affected.
 */
export const valueCapability = "effect-raft/exact-values"

/**
 * Once this capability is enabled:
 *
 * - If snapshots omit an initial state, it is derived again after a restore and whenever the state rule changes.
 *   Disabling normalization counts as such a change. The derived state keeps inherited fields, such as getters.
 * - Enabling another capability keeps every field that `fieldCapability` keeps; see `stabilize.ts`.
 *
 * A node requests the capability only if a state schema or an initial state is affected.
 */
export const declaredCapability = "effect-raft/declared-data"

/**
 * Once this capability is enabled, a new key of a `SortedMap` loses what its snapshot loses, such as the sign of -0 or
 * an array's extra properties. A node requests the capability only if its state schema is affected; see `hasLossyKey`.
 */
export const keyCapability = "effect-raft/exact-keys"

/**
 * Once this capability is enabled, a command fails if a record with numeric keys has a key that a snapshot would change
 * or drop, such as "007". A node requests the capability only if its state schema has such a record.
 */
export const numericKeyCapability = "effect-raft/numeric-keys"

/** A state that a snapshot cannot restore. The message starts with the path of the offending value. */
export class Rejection extends Error {
  readonly #isRejection = true

  /** Unlike `instanceof`, this cannot throw for an object that a handler threw, such as a revoked proxy. */
  static is(error: unknown): error is Rejection {
    return typeof error === "object" && error !== null && #isRejection in error && error.#isRejection
  }
}

export interface Findings {
  /** Why the state fails a schema check; undefined if it passes. */
  invalid: string | undefined
  /** Describes a declared field that a union dropped. */
  lostField?: string | undefined
  /** Whether to reject a union member that cannot be identified from its JSON. Set by the rule `tagged`. */
  readonly checksTags?: boolean
  /** Whether `typeCapability` is enabled. Undefined for an initial state, which gets only the corrected depth test. */
  readonly checksTypes?: boolean | undefined
  /** Whether `fieldCapability` is enabled. */
  readonly keepsFields?: boolean | undefined
  /** Whether `valueCapability` is enabled. */
  readonly checksValues?: boolean | undefined
  /** Whether `keyCapability` is enabled. */
  readonly replacesKeys?: boolean | undefined
  /** Whether `numericKeyCapability` is enabled. */
  readonly checksNumericKeys?: boolean | undefined
  /** Whether `declaredCapability` is enabled. */
  readonly usesDeclared?: boolean | undefined
}

/**
 * Checks the new value `after`, and returns the value to store or throws `Rejection`. `before` is the previous value at
 * the same path in the state, if any. Unchanged parts are skipped.
 */
export type Accept = (before: unknown, after: unknown, findings: Findings) => unknown

/** The rules for the states of one schema. */
export interface Rules {
  readonly normalize: Accept
  /** Like `normalize`, but rejects a state from which a union drops a declared field. */
  readonly lossless: Accept
  /** Like `lossless`, but also rejects a union member that cannot be identified from its JSON. */
  readonly tagged: Accept
  readonly legacy: Accept
}

/** Derives the rule `lossless` or `tagged` from `normalize`. */
export const rejectingLostFields = (normalize: Accept, checksTags = false): Accept => (before, after, findings) => {
  const own: Findings = { ...findings, checksTags, lostField: undefined }
  const kept = normalize(before, after, own)
  if (own.lostField !== undefined) throw new Rejection(own.lostField)
  findings.invalid = own.invalid
  return kept
}

/** Creates empty findings for the capabilities that the cluster has enabled. */
export const findingsFor = (agreed: ReadonlyArray<string>): Findings => ({
  invalid: undefined,
  checksTypes: agreed.includes(typeCapability),
  checksValues: agreed.includes(capability) && agreed.includes(valueCapability),
  keepsFields: agreed.includes(fieldCapability),
  replacesKeys: agreed.includes(capability) && agreed.includes(keyCapability),
  checksNumericKeys: agreed.includes(capability) && agreed.includes(numericKeyCapability),
  usesDeclared: agreed.includes(capability) && agreed.includes(declaredCapability)
})

const strictestOf = (agreed: ReadonlyArray<string>): keyof Rules =>
  agreed.includes(tagCapability) ? "tagged" : agreed.includes(unionCapability) ? "lossless" : "normalize"

/** Selects the rule for the capabilities that the cluster has enabled. */
export const ruleFor = (agreed: ReadonlyArray<string>): keyof Rules =>
  agreed.includes(capability) ? strictestOf(agreed) : "legacy"
