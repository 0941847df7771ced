/**
 * One member of a cluster, defined once.
 *
 * The type, the form in logs and messages, and the comparison of two members all come from this schema, so an attribute
 * that is added here is kept, sent and compared everywhere. The schema takes whatever an earlier version may have
 * stored.
 */
import * as Equal from "effect/Equal"
import * as Schema from "effect/Schema"
import * as Struct from "effect/Struct"

/** The form of a member in a log entry, a snapshot, a backup and a message. */
export const Member = Schema.Struct({
  /** The node's name. A name belongs to one disk: a node with a new disk gets a new name. */
  id: Schema.NonEmptyString,
  /** What the transport connects to: `host:port`, or whatever the transport in use understands. */
  address: Schema.String,
  /** What the application tells all nodes about this one, for instance its zone. Raft does not read it. */
  metadata: Schema.optionalKey(Schema.Record(Schema.String, Schema.String)),
  /**
   * The node with the highest priority stands for election first. Each step below it waits one election timeout longer.
   * A node with priority 0 never stands by itself. The default is 1.
   */
  priority: Schema.optionalKey(Schema.Natural),
  /** A witness votes and keeps the terms and memberships of the log, but no payloads. So it never leads or answers. */
  isWitness: Schema.optionalKey(Schema.Boolean),
  /**
   * The number of the disk with which the node takes part, written down once a leader has seen it. A node that comes
   * under the same id with another disk has forgotten its promises, so the others ignore it.
   */
  incarnation: Schema.optionalKey(Schema.Int)
})

/** One node of the cluster and where it can be reached. */
export interface Member extends Schema.Schema.Type<typeof Member> {}

/** The priority that counts in elections: a witness has 0, because it could not send the payloads that others lack. */
export const priorityOf = ({ isWitness, priority = 1 }: Member): number => (isWitness === true ? 0 : priority)

export const sortById = (members: ReadonlyArray<Member>): ReadonlyArray<Member> =>
  [...members].sort((left, right) => (left.id < right.id ? -1 : left.id > right.id ? 1 : 0))

const described = Struct.keys(Member.fields).filter((key) => key !== "incarnation")

/** Whether an operator would call two members the same: everything agrees but, perhaps, what is known of the disk. */
export const isSameDescription = (left: Member, right: Member): boolean =>
  described.every((key) => Equal.equals(left[key], right[key]))
