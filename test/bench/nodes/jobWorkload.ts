/** The job workloads of one process, for every subject. It serves the requests of `JobBursts.ts` on stdin. */
import { Console, Effect, Stream } from "effect"
import { createInterface } from "node:readline"
import * as Profile from "../Profile.ts"

/** A job's number, and when its offer was called and returned. */
export type Offer = readonly [job: number, calledAt: number, committedAt: number]

export type Start = readonly [job: number, at: number]

/** The queue under test. A job is a number. */
export interface Queue<E> {
  /** Commits one job. */
  readonly offer: (job: number) => Effect.Effect<unknown, E>
  /** Commits all jobs in one transaction. */
  readonly offerAll: (jobs: ReadonlyArray<number>) => Effect.Effect<unknown, E>
  /** Ends the current polling interval of this process's workers. */
  readonly wake: Effect.Effect<void>
  /** The number of jobs that are stored as completed. */
  readonly completed: Effect.Effect<number, E>
}

/** A subject's queues. `grouped` runs one job of a group at a time. */
export interface Queues<E> {
  readonly plain: Queue<E>
  readonly grouped?: Queue<E>
}

export const groups = 1000

export const groupOf = (job: number): string => `group-${job % groups}`

/** A workload with this prefix uses the `grouped` queue. */
export const groupedPrefix = "grouped-"

/** A workload's name without the prefix. */
export const kindOf = (work: string): string => work.replace(groupedPrefix, "")

/** The pause after each job of the latency workloads, in milliseconds. It lets the workers become idle. */
export const pause = 20

/** A backlog has this many jobs for each millisecond of its burst's length. */
export const backlogPerMillisecond = 4

/** Microseconds on the monotonic clock, which all processes of a Linux machine share. */
const now = (): number => Number(process.hrtime.bigint() / 1000n)

const makeOffers = <E>() => {
  let next = 0
  return Effect.fnUntraced(function*(queue: Queue<E>, work: string, callers: number, milliseconds: number) {
    const [offers, start]: [Array<Offer>, number] = [[], now()]
    if (work === "backlog") {
      const jobs = Array.from({ length: backlogPerMillisecond * milliseconds }, () => next++)
      yield* queue.offerAll(jobs)
      const committedAt = now()
      return jobs.map((job): Offer => [job, start, committedAt])
    }
    const caller = Effect.gen(function*() {
      while (now() < start + 1000 * milliseconds) {
        const [job, calledAt] = [next++, now()]
        yield* queue.offer(job)
        offers.push([job, calledAt, now()])
        if (work !== "stream") yield* Effect.sleep(pause)
      }
    })
    yield* Effect.replicateEffect(caller, callers, { concurrency: callers, discard: true })
    return offers
  })
}

/** `handle` is the handler of every job. `serve` signals readiness, and serves requests until stdin ends. */
export const make = () => {
  const starts: Array<Start> = []
  const handle = (job: number): void => void starts.push([job, now()])

  const serve = Effect.fnUntraced(function*<E>({ grouped, plain }: Queues<E>, isProducer: boolean) {
    const offer = makeOffers<E>()
    const respond = Effect.fnUntraced(function*(line: string) {
      const [work = "", callers, milliseconds, profile] = line.split(" ")
      const [kind, queue] = [kindOf(work), work.startsWith(groupedPrefix) ? grouped : plain]
      if (queue === undefined) return yield* Effect.die(`this subject cannot run ${work}`)
      if (kind === "completed") {
        return { operations: (yield* plain.completed) + (grouped === undefined ? 0 : yield* grouped.completed) }
      }
      if (kind === "wake") yield* queue.wake
      if (kind === "wake" || kind === "starts") return { operations: starts.splice(0) }
      const run = offer(queue, kind, Number(callers), Number(milliseconds))
      const [operations, hottest] = profile === undefined ? [yield* run, undefined] : yield* Profile.during(run)
      return { operations, hottest }
    })
    yield* Console.log(JSON.stringify({ isProducer }))
    yield* Stream.runForEach(
      Stream.orDie(Stream.fromAsyncIterable(createInterface({ input: process.stdin }), (error) => error)),
      (line) => Effect.flatMap(respond(line), (response) => Console.log(JSON.stringify(response)))
    )
  })

  return { handle, serve }
}
