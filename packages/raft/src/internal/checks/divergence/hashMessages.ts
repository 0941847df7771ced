/** The wire format of the divergence check. */
import * as Schema from "effect/Schema"
import * as JsonChannel from "../../primitives/jsonChannel.ts"

const Hashes = Schema.Array(Schema.Tuple([Schema.String, Schema.String]))

/**
 * A message of the divergence check:
 *
 * - With `isUrgent`, it requests that the leader start a check immediately.
 * - With `state` or `parts`, it reports the hashes at index `after`. `took` is the hashing time in milliseconds, and
 *   `isCopy` (for `state`) and `copies` (for `parts`) identify unconfirmed copies; see `stateHashes.ts`.
 * - Otherwise, it requests the hashes at index `after`.
 *
 * A node with several state machines reports their hashes in `parts`. It also fills in `state` for members that still
 * run a single state machine.
 */
const Message = Schema.Struct({
  after: Schema.Natural,
  state: Schema.optionalKey(Schema.String),
  parts: Schema.optionalKey(Hashes),
  /** The hashes of states that a majority has outvoted. Only outvoted members use them; see `quarantine.ts`. */
  outvoted: Schema.optionalKey(Hashes),
  /** The hash of each typed service, for `peerEvidence.ts`. */
  services: Schema.optionalKey(Hashes),
  took: Schema.optionalKey(Schema.Natural),
  isCopy: Schema.optionalKey(Schema.Boolean),
  copies: Schema.optionalKey(Schema.Array(Schema.String)),
  /** Whether the sender has run an edited handler that has not matched a hash yet; see `peerCheck.ts`. */
  isUnverified: Schema.optionalKey(Schema.Boolean),
  /** Whether the sender is unverified because of a migration. */
  isMigrating: Schema.optionalKey(Schema.Boolean),
  isUrgent: Schema.optionalKey(Schema.Boolean)
})

/**
 * Says that a hash can be expected; see `hashProgress.ts`. With `hashing`, the sender is working on the hashes at that
 * index. A member that applies entries answers a `ping`. The `forms` of its typed services precede the `pong`.
 */
const Notice = Schema.Union([
  Schema.Struct({ hashing: Schema.Natural }),
  Schema.Struct({ forms: Schema.Array(Schema.String) }),
  Schema.Literals(["ping", "pong"])
])

export type Message = typeof Message.Type | typeof Notice.Type

export const messages = JsonChannel.make<Message>(Schema.Union([Message, Notice]))
