/**
 * The rule for states: after every command, taking a snapshot and restoring it must reproduce the live state. Otherwise
 * the command fails. `normalize.ts` implements the rule.
 *
 * Which commands fail is part of the meaning of the log. The rule therefore applies from the entry at which all members
 * agree on `capability`. Earlier entries are applied by the rule in `legacy`.
 */

/** See `StateMachine.abilities`. */
export const capability = "effect-raft/normalized-states"

/**
 * Once this capability is enabled, members replace lossy states; see `stabilize.ts`. Only a node with a lossy initial
 * state requests the capability, so that other clusters can still roll back to a version that lacks it.
 */
export const stableCapability = "effect-raft/stable-states"

/**
 * Once this capability is enabled, a command fails if its state would lose a field to a union; see
 * `ambiguousUnions.ts`. Only a node whose state schema has such a union requests the capability.
 */
export const unionCapability = "effect-raft/union-fields"

/**
 * Once this capability is enabled, a command fails if its state would be restored as another union member, because the
 * tag is not in the JSON. Only a node whose state schema has such a tag requests the capability.
 */
export const tagCapability = "effect-raft/encoded-tags"

/**
 * Once this capability is enabled, a command fails if a union would convert a value in its state to another type: for
 * example, a date to an empty struct, or anything to `Schema.Void`. A command also fails if the schema of a base class
 * would drop a field of a subclass. The capability also corrects the depth test (`depthLimit.ts`). A node requests the
 * capability only if its state schema is affected.
 */
export const typeCapability = "effect-raft/exact-types"

/**
 * Once this capability is enabled, a state keeps inherited fields, such as getters, and may have a tuple element that
 * its JSON omits. A command fails if a template literal would drop a record key. A snapshot with an unknown field is
 * always rejected. Every node requests the capability, because any struct may be affected.
 */
export const fieldCapability = "effect-raft/exact-fields"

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
  lostField?: string
  /** Set by the rule `tagged`. */
  readonly checksTags?: boolean
  /** Whether `typeCapability` is enabled. Undefined for an initial state, which gets only the corrected depth test. */
  readonly checksTypes?: boolean | undefined
  /** Whether `fieldCapability` is enabled. */
  readonly keepsFields?: boolean | undefined
}

/**
 * Returns the value to keep in place of `after`, or throws `Rejection`. `before` is the value that was kept at this
 * position, or undefined. Parts that `after` shares with `before` are not visited.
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
  const { checksTypes, invalid, keepsFields } = findings
  const own: Findings = { invalid, checksTags, checksTypes, keepsFields }
  const kept = normalize(before, after, own)
  if (own.lostField !== undefined) throw new Rejection(own.lostField)
  findings.invalid = own.invalid
  return kept
}

/** Creates empty findings for the capabilities that the cluster has enabled. */
export const findingsFor = (agreed: ReadonlyArray<string>): Findings => ({
  invalid: undefined,
  checksTypes: agreed.includes(typeCapability),
  keepsFields: agreed.includes(fieldCapability)
})

const strictestOf = (agreed: ReadonlyArray<string>): keyof Rules =>
  agreed.includes(tagCapability) ? "tagged" : agreed.includes(unionCapability) ? "lossless" : "normalize"

/** Selects the rule for the capabilities that the cluster has enabled. */
export const ruleFor = (agreed: ReadonlyArray<string>): keyof Rules =>
  agreed.includes(capability) ? strictestOf(agreed) : "legacy"
