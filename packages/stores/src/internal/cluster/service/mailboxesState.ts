/**
 * What the cluster keeps of Effect Cluster: the messages to its entities, its runners, and the locks of its shards.
 *
 * All of it is one state, because a reply counts only while its runner has the lock of the shard.
 */
import * as SortedMap from "effect-raft/SortedMap"
import * as HashMap from "effect/HashMap"
import * as Schema from "effect/Schema"
import * as Deduplication from "../../deduplication.ts"

/** Envelopes and replies are texts, which only their readers parse. So every payload fits. */
const Reply = Schema.Struct({
  id: Schema.String,
  text: Schema.String,
  /** The number of a chunk; null for the exit, which is the last reply. */
  sequence: Schema.NullOr(Schema.Int),
  isAcked: Schema.Boolean,
  /** When the runner made the reply, by its own clock. */
  at: Schema.Finite
})

/** An acknowledgement of a chunk, or an interrupt. */
const Note = Schema.Struct({
  id: Schema.String,
  text: Schema.String,
  place: Schema.Int,
  isInterrupt: Schema.Boolean,
  /** Whether the request had its exit after this note. */
  isAnswered: Schema.Boolean
})

const Request = Schema.Struct({
  text: Schema.String,
  type: Schema.String,
  entity: Schema.String,
  tag: Schema.String,
  shard: Schema.String,
  /** Under which the request is found again, if it has a primary key. */
  key: Schema.NullOr(Schema.String),
  /** Not to be delivered before, by the clock of the runner; 0 for at once. */
  deliverAt: Schema.Finite,
  /** Messages are delivered in the order of their places. */
  place: Schema.Int,
  replies: Schema.Array(Reply),
  notes: Schema.Array(Note),
  /** The names of the last reply and of the notes of the run before. They may come once more: see `retry.ts`. */
  earlier: Schema.optionalKey(Schema.Array(Schema.String)),
  /**
   * For a finished part of a workflow or a cron job: until when it is kept, by the clock of the cluster. 0 if another
   * part of the same workflow is kept for longer, and null if the part is not finished.
   */
  keepUntil: Schema.NullOr(Schema.Finite)
})
export type Request = typeof Request.Type

const Runner = Schema.Struct({
  text: Schema.String,
  isHealthy: Schema.Boolean,
  machine: Schema.Int,
  until: Schema.Finite
})

/** Only the runner with the lock of a shard runs the entities of that shard. */
const Lock = Schema.Struct({ owner: Schema.String, until: Schema.Finite })

const { Finite, HashMap: Hashed, Null, String: Text, Tuple } = Schema

export const MailboxesState = Schema.Struct({
  requests: Hashed(Text, Request),
  /** The four indexes follow from the requests: see `indexes.ts`. */
  keys: Hashed(Text, Text),
  entities: SortedMap.schema(Tuple([Text, Text, Text]), Null),
  waiting: SortedMap.schema(Tuple([Text, Finite, Text]), Text),
  finished: SortedMap.schema(Tuple([Text, Finite, Text]), Null),
  kept: SortedMap.schema(Tuple([Finite, Text]), Null),
  /** When the cluster next forgets some requests, at the earliest. */
  forgetsFrom: Finite,
  runners: Hashed(Text, Runner),
  locks: Hashed(Text, Lock),
  /** The last place that a message got. It is counted from the first requests on that came by one command. */
  placed: Schema.optionalKey(Schema.Int),
  /** Requests that were deleted, and commands that have set something. */
  ...Deduplication.field
})
export type MailboxesState = typeof MailboxesState.Type

export const initial: MailboxesState = {
  requests: HashMap.empty(),
  keys: HashMap.empty(),
  entities: SortedMap.empty(),
  waiting: SortedMap.empty(),
  finished: SortedMap.empty(),
  kept: SortedMap.empty(),
  forgetsFrom: 0,
  runners: HashMap.empty(),
  locks: HashMap.empty()
}
