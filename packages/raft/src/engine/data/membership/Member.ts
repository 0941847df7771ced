/**
 * The schema of a cluster member.
 *
 * The type, the stored and wire encodings, and equality all derive from this schema, so a new attribute is persisted,
 * sent and compared everywhere. The schema accepts anything that an older version may have stored.
 */
import * as Equal from "effect/Equal"
import * as Schema from "effect/Schema"
import * as Struct from "effect/Struct"

/** The encoding of a member in log entries, snapshots, backups and messages. */
export const Member = Schema.Struct({
  /** The node ID. It is bound to one disk, so a node with a new disk needs a new ID. */
  id: Schema.NonEmptyString,
  /** The transport address: `host:port`, or any other form that the transport supports. */
  address: Schema.String,
  /** Application-defined metadata, such as a zone, replicated to all nodes. Raft does not interpret it. */
  metadata: Schema.optionalKey(Schema.Record(Schema.String, Schema.String)),
  /**
   * The election priority. The highest-priority node starts an election first, and a node waits one more election
   * timeout for each distinct voter priority above its own. A node with priority 0 never starts an election by itself.
   * Default: 1.
   */
  priority: Schema.optionalKey(Schema.Natural),
  /** A witness votes and stores the log's terms and memberships, but no payloads, so it never leads or serves reads. */
  isWitness: Schema.optionalKey(Schema.Boolean),
  /**
   * The node's disk ID, recorded once a leader has seen it. A node with the same ID and a different disk has lost its
   * votes and acknowledged entries, so other nodes ignore it.
   */
  incarnation: Schema.optionalKey(Schema.Int)
})

/** A cluster member and its address. */
export interface Member extends Schema.Schema.Type<typeof Member> {}

/** The effective election priority. A witness has 0, because it has no payloads to replicate. */
export const priorityOf = ({ isWitness, priority = 1 }: Member): number => (isWitness === true ? 0 : priority)

export const sortById = (members: ReadonlyArray<Member>): ReadonlyArray<Member> =>
  [...members].sort((left, right) => (left.id < right.id ? -1 : left.id > right.id ? 1 : 0))

const described = Struct.keys(Member.fields).filter((key) => key !== "incarnation")

/** Whether two members are equal, ignoring the disk ID. */
export const isSameDescription = (left: Member, right: Member): boolean =>
  described.every((key) => Equal.equals(left[key], right[key]))
