/** A cron job's requests to the cluster. */
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as Stream from "effect/Stream"
import type { ReadOptions } from "../../Raft.ts"
import * as Replicated from "../../Replicated.ts"
import { warn } from "../work/handler.ts"
import { ReplicatedCron } from "./cronService.ts"
import type * as CronState from "./cronState.ts"

/** One kind of record; see `cronRecord.ts`. */
interface Stored<A> {
  readonly nameOf: (job: string) => string
  readonly decode: (text: string) => A
  readonly encode: (value: A) => string
}

export const read = <A>({ decode, nameOf }: Stored<A>, job: string, options?: ReadOptions) =>
  ReplicatedCron.use((jobs) =>
    Effect.map(jobs.Status({ name: nameOf(job) }, options), ({ schedule }) => decode(schedule))
  )

export const write = <A>({ encode, nameOf }: Stored<A>, job: string, value: A) =>
  ReplicatedCron.use((jobs) => jobs.Register({ name: nameOf(job), schedule: encode(value), since: 0 }))

export const until = (name: string, holds: (status: CronState.Status) => boolean, options?: ReadOptions) =>
  Replicated.watch(ReplicatedCron, "Status", { name }, options).pipe(Stream.filter(holds), Stream.runHead)

/** Retries every second until the node stops. Warns at the third failure, and then after every 60 more. */
export const persistently = <A, R>(name: string, request: Effect.Effect<A, Replicated.RequestError, R>) =>
  Effect.suspend(() => {
    let failures = 0
    return request.pipe(
      Effect.tapError(({ message }) =>
        ++failures % 60 === 3 ? warn(`the cron job ${name} is waiting for the cluster: ${message}`) : Effect.void
      ),
      Effect.retry({ while: ({ _tag }) => _tag !== "Fatal", schedule: Schedule.spaced("1 second") })
    )
  })
