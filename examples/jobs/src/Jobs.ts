/**
 * A replicated job queue.
 *
 * Jobs are deduplicated by ID. An ID can be reused ten minutes after its job finishes. A worker claims a job with a
 * lease. If the lease expires or the worker reports a failure, any worker can claim the job again after a backoff.
 */
import { Option, Result, Schema } from "effect"
import { Replicated, SortedMap, Table } from "effect-raft"

/** A job is not retried after this many failed attempts. */
export const maxAttempts = 5

/** The backoff after a job's first failure, in milliseconds. It doubles with each further failure. */
const initialBackoff = 1000

/** How long a finished job is retained, in milliseconds. Its ID cannot be enqueued again during that time. */
const retention = 10 * 60 * 1000

/** Includes finished jobs that are still retained. */
const maxJobs = 10_000

/** The payload of `Enqueue`. */
export const Order = Schema.Struct({
  id: Schema.String.check(Schema.isBetweenLength(1, 100)),
  work: Schema.String.check(Schema.isMaxLength(10_000))
})

/** A claim on a job. The attempt number distinguishes it from earlier and later claims. */
const Claim = Schema.Struct({ id: Schema.String, attempt: Schema.Int })
type Claim = typeof Claim.Type

const Job = Schema.Struct({
  work: Schema.String,
  /** The index of the log entry that enqueued the job. Older jobs are claimed first. */
  index: Schema.Int,
  /** The number of times the job was claimed. */
  attempts: Schema.Int,
  state: Schema.Literals(["waiting", "claimed", "resting", "done", "failed"]),
  /** When the current state expires, in cluster time. */
  until: Schema.NullOr(Schema.Finite)
})
type Job = typeof Job.Type

const Queue = Table.schema(Schema.String, Job, {
  indexes: {
    waiting: ({ index, state }) => state === "waiting" ? [index] : undefined,
    byExpiry: ({ until }) => until === null ? undefined : [until]
  }
})
type Queue = typeof Queue.Type

/** The state up to version 0.7.0, which stored its indexes. */
const FormerQueue = Schema.Struct({
  jobs: Schema.HashMap(Schema.String, Job),
  waiting: SortedMap.schema(Schema.Int, Schema.String),
  ends: SortedMap.schema(Schema.Tuple([Schema.Finite, Schema.String]), Schema.Boolean)
})

/** The queue is at capacity. */
export class Full extends Schema.TaggedError<Full>()("Full", {}) {}

/** The claim is no longer valid: another worker has claimed the job, or the job was removed. */
export class Lost extends Schema.TaggedError<Lost>()("Lost", {}) {}

/** The job after a failed attempt. */
const afterFailure = (job: Job, now: number): Job =>
  job.attempts < maxAttempts
    ? { ...job, state: "resting", until: now + initialBackoff * 2 ** (job.attempts - 1) }
    : { ...job, state: "failed", until: now + retention }

/** Moves a job on from a state that has expired. A finished job is removed. */
const expire = (queue: Queue, id: string, job: Job, now: number): Queue => {
  if (job.state === "claimed") return Table.set(queue, id, afterFailure(job, now))
  if (job.state === "resting") return Table.set(queue, id, { ...job, state: "waiting", until: null })
  return Table.remove(queue, id)
}

/** Updates a claimed job, unless it has been claimed again since. */
const updateClaimed = (queue: Queue, { attempt, id }: Claim, change: (job: Job) => Job) =>
  Option.exists(Table.get(queue, id), ({ attempts }) => attempts === attempt)
    ? [Table.modify(queue, id, change), null] as const
    : Result.fail(new Lost())

export class Jobs extends Replicated.Service<Jobs>()("example/Jobs", {
  state: Queue,
  commands: {
    /** Returns whether the job is new. */
    Enqueue: Replicated.command({ payload: Order, success: Schema.Boolean, error: Full }),
    /** Claims the oldest waiting job for `millis` milliseconds. Returns null if no job is waiting. */
    Claim: Replicated.command({
      payload: { millis: Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: 60 * 60 * 1000 })) },
      success: Schema.NullOr(Schema.Struct({ ...Claim.fields, work: Schema.String }))
    }),
    Complete: Replicated.command({ payload: Claim, success: Schema.Null, error: Lost }),
    Fail: Replicated.command({ payload: Claim, success: Schema.Null, error: Lost })
  },
  queries: {
    Find: Replicated.query({ payload: { id: Schema.String }, success: Schema.NullOr(Job) }),
    /** Whether a job is waiting. */
    HasWork: Replicated.query({ success: Schema.Boolean })
  }
}) {
  static readonly layer = Jobs.toLayer(Table.empty(Queue), {
    Enqueue: (queue, { id, work }, { index }) => {
      if (Table.has(queue, id)) return [queue, false]
      if (Table.size(queue) >= maxJobs) return Result.fail(new Full())
      return [Table.set(queue, id, { work, index, attempts: 0, state: "waiting", until: null }), true]
    },
    Claim: (queue, { millis }, _, now) => {
      const found = Table.first(queue, "waiting")
      if (Option.isNone(found)) return [queue, null]
      const [id, job] = found.value
      const attempt = job.attempts + 1
      const next = Table.set(queue, id, { ...job, attempts: attempt, state: "claimed", until: now + millis })
      return [next, { id, attempt, work: job.work }]
    },
    Complete: (queue, claim, _, now) =>
      updateClaimed(queue, claim, (job) => ({ ...job, state: "done", until: now + retention })),
    Fail: (queue, claim, _, now) =>
      updateClaimed(queue, claim, (job) => job.state === "claimed" ? afterFailure(job, now) : job),
    Find: (queue, { id }) => Option.getOrNull(Table.get(queue, id)),
    HasWork: (queue) => Option.isSome(Table.first(queue, "waiting"))
  }, {
    due: (queue) => Table.due(queue, "byExpiry"),
    onDue: (queue, now) =>
      Table.expired(queue, "byExpiry", { now }).reduce((next, [id, job]) => expire(next, id, job, now), queue),
    migrations: [
      // The state of the first version was only the map of jobs.
      Replicated.migrateFrom(FormerQueue.fields.jobs, (jobs) => Table.fromIterable(Queue, jobs)),
      Replicated.migrateFrom(FormerQueue, ({ jobs }) => Table.fromIterable(Queue, jobs))
    ]
  })
}
