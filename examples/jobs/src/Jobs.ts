/**
 * A replicated job queue.
 *
 * Jobs are deduplicated by ID. An ID can be reused ten minutes after its job finishes. A worker claims a job with a
 * lease. If the lease expires or the worker reports a failure, any worker can claim the job again after a backoff.
 */
import { HashMap, Option, Result, Schema } from "effect"
import { Replicated, SortedMap } from "effect-raft"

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

const Queue = Schema.Struct({
  jobs: Schema.HashMap(Schema.String, Job),
  /** The waiting jobs, oldest first. */
  waiting: SortedMap.schema(Schema.Int, Schema.String),
  /** An index of the jobs by expiry time. Each key is `[job.until, id]`. */
  ends: SortedMap.schema(Schema.Tuple([Schema.Finite, Schema.String]), Schema.Boolean)
})
type Queue = typeof Queue.Type

const empty: Queue = { jobs: HashMap.empty(), waiting: SortedMap.empty(), ends: SortedMap.empty() }

const find = ({ jobs }: Queue, id: string): Job | undefined => Option.getOrUndefined(HashMap.get(jobs, id))

/** Replaces a job, or removes it if `job` is undefined. */
const put = (queue: Queue, id: string, job: Job | undefined): Queue => {
  const before = find(queue, id)
  let { ends, waiting } = queue
  if (before?.state === "waiting") waiting = SortedMap.remove(waiting, before.index)
  if (typeof before?.until === "number") ends = SortedMap.remove(ends, [before.until, id])
  if (job === undefined) return { jobs: HashMap.remove(queue.jobs, id), waiting, ends }
  if (job.state === "waiting") waiting = SortedMap.set(waiting, job.index, id)
  if (job.until !== null) ends = SortedMap.set(ends, [job.until, id], true)
  return { jobs: HashMap.set(queue.jobs, id, job), waiting, ends }
}

/** The queue is at capacity. */
export class Full extends Schema.TaggedError<Full>()("Full", {}) {}

/** The claim is no longer valid: another worker has claimed the job, or the job was removed. */
export class Lost extends Schema.TaggedError<Lost>()("Lost", {}) {}

/** The job after a failed attempt. */
const afterFailure = (job: Job, now: number): Job =>
  job.attempts < maxAttempts
    ? { ...job, state: "resting", until: now + initialBackoff * 2 ** (job.attempts - 1) }
    : { ...job, state: "failed", until: now + retention }

/** The job after its state has expired. Undefined removes the job. */
const afterExpiry = (job: Job, now: number): Job | undefined => {
  if (job.state === "claimed") return afterFailure(job, now)
  return job.state === "resting" ? { ...job, state: "waiting", until: null } : undefined
}

/** Updates a claimed job, unless it has been claimed again since. */
const updateClaimed = (queue: Queue, { attempt, id }: Claim, change: (job: Job) => Job) => {
  const job = find(queue, id)
  return job?.attempts === attempt ? [put(queue, id, change(job)), null] as const : Result.fail(new Lost())
}

const oldestWaiting = (queue: Queue): readonly [id: string, job: Job] | undefined => {
  const [, id] = Option.getOrElse(SortedMap.first(queue.waiting), () => [])
  const job = id === undefined ? undefined : find(queue, id)
  return id === undefined || job === undefined ? undefined : [id, job]
}

const nextExpiry = ({ ends }: Queue) => Option.getOrUndefined(SortedMap.first(ends))?.[0]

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
  static readonly layer = Jobs.toLayer(empty, {
    Enqueue: (queue, { id, work }, { index }) => {
      if (HashMap.has(queue.jobs, id)) return [queue, false]
      if (HashMap.size(queue.jobs) >= maxJobs) return Result.fail(new Full())
      return [put(queue, id, { work, index, attempts: 0, state: "waiting", until: null }), true]
    },
    Claim: (queue, { millis }, _, now) => {
      const found = oldestWaiting(queue)
      if (found === undefined) return [queue, null]
      const [id, job] = found
      const attempt = job.attempts + 1
      const next = put(queue, id, { ...job, attempts: attempt, state: "claimed", until: now + millis })
      return [next, { id, attempt, work: job.work }]
    },
    Complete: (queue, claim, _, now) =>
      updateClaimed(queue, claim, (job) => ({ ...job, state: "done", until: now + retention })),
    Fail: (queue, claim, _, now) =>
      updateClaimed(queue, claim, (job) => job.state === "claimed" ? afterFailure(job, now) : job),
    Find: (queue, { id }) => find(queue, id) ?? null,
    HasWork: ({ waiting }) => !SortedMap.isEmpty(waiting)
  }, {
    due: (queue) => nextExpiry(queue)?.[0] ?? Infinity,
    onDue: (queue, now) => {
      let next = queue
      for (let expiry = nextExpiry(next); expiry !== undefined && expiry[0] <= now; expiry = nextExpiry(next)) {
        const [, id] = expiry
        const job = find(next, id)
        next = put(next, id, job && afterExpiry(job, now))
      }
      return next
    },
    // The state of the first version was only the map of jobs.
    migrations: [
      Replicated.migrateFrom(
        Schema.HashMap(Schema.String, Job),
        (jobs) => HashMap.reduce(jobs, empty, (queue, job, id) => put(queue, id, job))
      )
    ]
  })
}
