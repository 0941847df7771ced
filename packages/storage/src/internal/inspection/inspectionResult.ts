/** The result of inspecting a storage from outside, whatever its kind. */
import type { State } from "effect-raft/engine"
import * as Recovery from "effect-raft/Recovery"
import type { Corrupt, Damaged, Identity, Storage, StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type { Scope } from "effect/Scope"

/**
 * No node has stored anything at this path, or several have and the path does not say which one is meant.
 *
 * @category errors
 * @since 0.1.0
 */
export class NotAStorage extends Schema.TaggedError<NotAStorage>()("NotAStorage", {
  path: Schema.String,
  detail: Schema.String
}) {
  override get message() {
    return `${this.path} is not the directory of a node: ${this.detail}`
  }
}

/** A file with entries of the log. */
export interface LogFile {
  readonly name: string
  readonly bytes: number
  readonly format: number
  /** The entries of the log in this file. Undefined if there are none, or if they are unknown. */
  readonly entries: { readonly first: number; readonly last: number } | undefined
}

export interface InspectionResult {
  /** The node that the storage belongs to. Undefined if it is unknown. */
  readonly owner: Identity | undefined
  readonly files: ReadonlyArray<LogFile>
  /** The state with which a node would start. */
  readonly recovered: State.Recovered
  /** Lost data whose extent is known. The node starts and is repaired. */
  readonly lost: Damaged | undefined
  /** Whether the log ends with an incomplete write. */
  readonly isUnfinished: boolean
  /** Reads the current snapshot. Undefined if it is missing or is another one. */
  readonly snapshots: Pick<Storage["Service"], "readSnapshot"> | undefined
  /** How many bytes of a snapshot are lost if one place is damaged. */
  readonly blockSize: number
  /** The errors with which a node would refuse to start. */
  readonly refusals: ReadonlyArray<StorageError>
  /** Damage that a node does not find when it starts. */
  readonly hidden: ReadonlyArray<Corrupt>
}

/** Undefined if no node has stored anything at the path. */
export type Inspect = (path: string) => Effect.Effect<InspectionResult | undefined, StorageError, Scope>

export const nothing: InspectionResult = {
  owner: undefined,
  files: [],
  recovered: Recovery.fresh,
  lost: undefined,
  isUnfinished: false,
  snapshots: undefined,
  blockSize: 1,
  refusals: [],
  hidden: []
}

/**
 * Whether the error shows damage of the storage, including a disk that cannot be read. Other errors are about the
 * reader.
 */
export const isDamage = ({ reason }: StorageError): boolean =>
  reason._tag === "Corrupt" || reason._tag === "Foreign" || (reason._tag === "Failed" && reason.operation === "read")

/** Adds damage to `refusals` and returns undefined, so that the inspection can continue. */
export const collectDamage =
  (refusals: Array<StorageError>) =>
  <A, R>(looking: Effect.Effect<A, StorageError, R>): Effect.Effect<A | undefined, StorageError, R> =>
    Effect.catch(looking, (error) => {
      if (!isDamage(error)) return Effect.fail(error)
      refusals.push(error)
      return Effect.succeed(undefined)
    })
