/** The commands and queries of the mailboxes. */
import * as Replicated from "effect-raft/Replicated"
import * as Schema from "effect/Schema"
import * as Deduplication from "../../deduplication.ts"
import * as IndexSet from "./indexSet.ts"
import { addressOf } from "./processNames.ts"

const { Array: List, Boolean: Flag, Finite, Int, NullOr, optionalKey, String: Text, Struct, Tuple, Void } = Schema

/** The cluster keeps as many requests as it may, and takes no new work. */
export class Full extends Schema.TaggedError<Full>()("Full", { limit: Finite }) {
  override get message() {
    return `the cluster keeps ${this.limit} requests already, which is its maxRequests`
  }
}

/**
 * Another message has this id. Effect makes ids of the time and the number of a machine, of which there are 1,024. So
 * two programs may make the same one.
 */
export class IdTaken extends Schema.TaggedError<IdTaken>()("IdTaken", { id: Text }) {
  override get message() {
    return `another message has the id ${this.id}, so this one was not stored. Sent again, it gets an id of its own`
  }
}

/** The lock of the shard is not the runner's, so its reply does not count. */
export class LockLost extends Schema.TaggedError<LockLost>()("LockLost", { owner: NullOr(Text) }) {
  override get message() {
    const owner = this.owner === null ? "no runner" : addressOf(this.owner)
    return `the reply was not stored: ${owner} has the lock of the shard`
  }
}

/** The request has another reply in this place, or under this id. */
export class AlreadyAnswered extends Schema.TaggedError<AlreadyAnswered>()("AlreadyAnswered", { request: Text }) {
  override get message() {
    return `request ${this.request} has another reply already`
  }
}

const Saved = Struct({ original: Text, last: NullOr(Text) })
const EarlierLetter = Struct({ text: Text, last: NullOr(Text) })
/** A message with the last reply to it. No other message ever has its place. */
const Letter = Struct({ ...EarlierLetter.fields, place: Int })
/**
 * The id of a request, and that of an interrupt or acknowledgement which belongs to it; null for the request itself.
 */
const Name = Tuple([Text, NullOr(Text)])
const Address = Struct({ shard: Text, type: Text, entity: Text })
/** For so many milliseconds, a request that was deleted is recognized if its sender repeats it. */
const millis = optionalKey(Finite)
const once = optionalKey(Deduplication.Once)
const Shards = { address: Text, shards: List(Text), millis: Finite }

const NewRequest = {
  ...Address.fields,
  id: Text,
  text: Text,
  tag: Text,
  key: NullOr(Text),
  deliverAt: Finite,
  /** With so many requests, the cluster takes no new ones; null for those that work under way needs. */
  limit: NullOr(Finite)
}

export const commands = {
  /**
   * Stores a request. If its key is taken, it returns the request that has the key, with its last reply. The same text
   * under the same id is the same request. If that was deleted meanwhile, it returns the id of the request itself.
   */
  Save: Replicated.command({
    payload: NewRequest,
    success: NullOr(Saved),
    error: Schema.Union([Full, IdTaken])
  }),
  /** Stores requests in turn, and returns for each what `Save` would. Members of earlier releases do not know it. */
  SaveAll: Replicated.command({
    payload: { requests: List(Struct(NewRequest)) },
    success: List(Schema.Union([Schema.Null, Saved, Full, IdTaken]))
  }),
  /**
   * Stores an interrupt, or the acknowledgement of the chunk `reply`. With `isOnce`, a chunk that is acknowledged
   * already keeps its acknowledgement.
   */
  Note: Replicated.command({
    payload: { id: Text, request: Text, text: Text, reply: NullOr(Text), isOnce: optionalKey(Flag) },
    success: Void,
    error: IdTaken
  }),
  Reply: Replicated.command({
    payload: {
      replies: List(Struct({ id: Text, request: Text, text: Text, sequence: NullOr(Int), at: Finite, isFinal: Flag })),
      /** The runner that answers, which needs the lock of the shard; null for a process that is no runner. */
      runner: NullOr(Text),
      /** How long finished workflows are kept, in milliseconds. */
      retention: Finite
    },
    success: Void,
    error: Schema.Union([LockLost, AlreadyAnswered])
  }),
  /** Lets a request run again, if `expected` is its last reply. */
  RunAgain: Replicated.command({ payload: { request: Text, expected: Text }, success: Void }),
  /** The same for members of earlier releases. Without `expected` the request runs again in any case. */
  ClearReplies: Replicated.command({ payload: { request: Text, expected: NullOr(Text) }, success: Void }),
  /** Deletes the requests to an entity whose places are `last` at most. Without `last` it deletes all. */
  ClearAddress: Replicated.command({
    payload: { type: Text, entity: Text, last: optionalKey(Int), millis },
    success: Void
  }),
  DeleteFinished: Replicated.command({ payload: { type: Text, before: Finite, limit: Int, millis }, success: Int }),
  /** Returns the number of the runner's machine. */
  Register: Replicated.command({
    payload: { address: Text, text: Text, isHealthy: Flag, millis: Finite, once },
    success: Int
  }),
  Unregister: Replicated.command({ payload: { address: Text }, success: Void }),
  /** Takes its locks from a runner, and forgets it, unless it was heard since `until` was asked. */
  Evict: Replicated.command({ payload: { address: Text, until: Finite }, success: Void }),
  SetHealth: Replicated.command({ payload: { address: Text, isHealthy: Flag, once }, success: Void }),
  /** Takes the locks that are free. Returns those that the runner has then. */
  Acquire: Replicated.command({ payload: Shards, success: List(Text) }),
  /** Renews the locks that the runner still has, and returns them. */
  Refresh: Replicated.command({ payload: Shards, success: List(Text) }),
  /** Gives one lock back; with null all of them. */
  Release: Replicated.command({ payload: { address: Text, shard: NullOr(Text) }, success: Void })
}

const Unread = { shards: List(Text), now: Finite, limit: NullOr(Finite), addresses: NullOr(List(Address)) }

/**
 * Answers come in parts, which fit into a message of the transport. Those that say how far they go are asked again for
 * the rest.
 */
export const queries = {
  /** The first messages that wait in these shards. `rest` has the names of those that do not fit into the answer. */
  Unread: Replicated.query({
    /** `claimed` has the places of messages that the runner has taken already. */
    payload: { ...Unread, claimed: IndexSet.schema },
    success: Struct({ letters: List(Letter), rest: List(Name) })
  }),
  /** The first of these messages, with null in the place of one that does not wait any more. */
  Letters: Replicated.query({ payload: { names: List(Name), now: Finite }, success: List(NullOr(Letter)) }),
  /**
   * The replies to these requests, without the first `skip` of the first one. With `isAll` also the chunks that were
   * acknowledged. The answer is complete for `done` requests, and has all up to `skip` of the next one.
   */
  Answers: Replicated.query({
    payload: { ids: List(Text), isAll: Flag, skip: Int },
    success: Struct({ texts: List(Text), done: Int, skip: Int })
  }),
  /**
   * The requests to an entity behind the one with the id `after`. `last` is the id of the last one; null at the end.
   */
  Requests: Replicated.query({
    payload: { type: Text, entity: Text, tag: Text, after: Text },
    success: Struct({ texts: List(Text), last: NullOr(Text) })
  }),
  /** The place of the last request to an entity; null if there is none. */
  LastPlace: Replicated.query({ payload: { type: Text, entity: Text }, success: NullOr(Int) }),
  ByKey: Replicated.query({ payload: { key: Text }, success: NullOr(Saved) }),
  Runners: Replicated.query({ success: List(Struct({ text: Text, isHealthy: Flag })) }),
  /**
   * The processes that run under an address. If they are silent, they keep their locks for `left` milliseconds more,
   * and `until` that time of the cluster.
   */
  Processes: Replicated.query({
    payload: { address: Text },
    success: List(Struct({ name: Text, until: Finite, left: Finite }))
  }),
  /**
   * How many requests of each type wait, run, have failed or are done. A workflow counts as one. `time` is that of the
   * machines' clocks. `next` is where the count goes on; null at the end.
   */
  Count: Replicated.query({
    payload: { after: NullOr(Tuple([Text, Text, Text])), time: Finite },
    success: Struct({
      counts: List(
        Struct({ type: Text, status: Schema.Literals(["waiting", "running", "failed", "done"]), count: Int })
      ),
      next: NullOr(Tuple([Text, Text, Text]))
    })
  }),
  /** The requests that have failed, and why. `at` is the time of the machines' clocks. */
  Failures: Replicated.query({
    payload: { after: NullOr(Tuple([Text, Finite, Text])) },
    success: Struct({
      failures: List(Struct({ type: Text, entity: Text, at: Finite, failure: Text })),
      next: NullOr(Tuple([Text, Finite, Text]))
    })
  }),
  /**
   * The failed requests to an entity with their last replies, in the order in which they can run again. Those to a
   * workflow include its activities.
   */
  Failed: Replicated.query({
    payload: { type: Text, entity: Text },
    success: List(Struct({ request: Text, expected: Text }))
  }),
  /** The number of requests that are kept. */
  Size: Replicated.query({ success: Int }),
  // Programs of earlier releases ask these.
  Waiting: Replicated.query({
    payload: { ...Unread, claimed: Schema.ReadonlySet(Text) },
    success: List(EarlierLetter)
  }),
  WaitingById: Replicated.query({ payload: { ids: List(Text), now: Finite }, success: List(EarlierLetter) }),
  Replies: Replicated.query({ payload: { ids: List(Text), isAll: Flag }, success: List(Text) }),
  ByAddress: Replicated.query({ payload: { type: Text, entity: Text, tag: Text }, success: List(Text) })
}

/** The payload of a command or a query. */
export type Payload<T extends keyof typeof commands | keyof typeof queries> =
  (typeof commands & typeof queries)[T]["payload"]["Type"]
