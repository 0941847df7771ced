/**
 * Sends requests at a fixed rate during events, and checks for lost and doubled writes and repeated jobs after each.
 */
import { Effect, Fiber, FiberSet, Schedule, Schema, type Scope } from "effect"
import { eventually } from "../fixtures/eventually.ts"
import * as ProcessTree from "../fixtures/ProcessTree.ts"
import { unlimited } from "./Balancer.ts"
import type { Cluster } from "./Cluster.ts"
import { faultsOf, type Row, stallsOf } from "./Report.ts"
import * as Runs from "./Runs.ts"

const basicKinds = ["read", "insert", "transaction", "command", "lock", "job", "sqlJob", "staleRead"] as const

const kindsOf = ({ records }: Cluster) => records === 0 ? basicKinds : [...basicKinds, "visit"] as const

export interface Options {
  /** Requests per second. */
  readonly rate: number
  /** No request is sent while this many are in flight, so that a slow machine builds no endless backlog. */
  readonly maxInFlight: number
  /** An event is observed until its operation has returned, and no member has done background work for this long. */
  readonly quietMillis: number
  /** The next event starts after this time, even if the background work continues. */
  readonly backgroundMillis: number
  /** The time after which an operation counts as stalled. */
  readonly limitMillis: number
  /** Runs at the end of each event. Requests that are still in flight are added to the row later. */
  readonly onRow?: (row: Row) => Effect.Effect<void>
}

export type Event = readonly [name: string, operation: Effect.Effect<unknown, string, Scope.Scope>]

/** The operation of a row that measures only the load. It starts no background work. */
export const idle = Effect.sleep("5 seconds")

export const decodeKeys = Schema.decodeSync(Schema.fromJsonString(Schema.Array(Schema.String)))

/** Compares each member's keys with the acknowledged ones. A failed write may be stored, but only once. */
const compare = Effect.fnUntraced(function*({ members, records }: Cluster, acknowledged: ReadonlyArray<string>) {
  const [lost, doubled] = [new Set<string>(), new Set<string>()]
  for (const { ready, send } of members.values()) {
    const { body, isOk, member } = yield* Effect.andThen(ready, send("keys"))
    if (!isOk) return yield* Effect.fail(`cannot read the keys on ${member}: ${body}`)
    const { body: count } = yield* send("count")
    if (Number(count) !== records) {
      return yield* Effect.fail(`expected ${records} records on ${member}, but got: ${count}`)
    }
    const stored = new Set<string>()
    for (const key of decodeKeys(body)) (stored.has(key) ? doubled : stored).add(key)
    for (const key of acknowledged) if (!stored.has(key)) lost.add(key)
  }
  return { lost, doubled }
})

const rowOf = (event: string): Row => ({
  event,
  millis: 0,
  requests: [],
  lost: [],
  doubled: [],
  atShutdown: [],
  repeated: [],
  warnings: [],
  peakBytes: 0
})

const isJob = (key: string) => /^(job|sqlJob|cron)-/.test(key)

/** Adds what the journals show to the row of an event that started at the Unix time `since`. */
const auditRuns = ({ lifetimes }: Cluster, rows: ReadonlyArray<Row>, row: Row, since: number) => {
  const runs = Runs.read(lifetimes)
  row.atShutdown.push(...Runs.atShutdown(runs, since).map(({ key }) => key))
  row.repeated.push(...Runs.repeated(runs).filter((key) => !rows.some((each) => each.repeated.includes(key))))
}

/** Waits for snapshots, comparisons and archive copies, so that their effects count for the event that caused them. */
const untilQuiet = ({ members }: Cluster, { backgroundMillis, quietMillis, rate }: Options) => {
  // The requests and the periodic file checks read less than this, and a scan of the database reads more.
  const quiet = { millis: quietMillis, maxBytesPerSecond: 4_000_000 + 100_000 * rate }
  const pids = [...members.values()].map(({ pid }) => pid)
  return Effect.timeoutOrElse(Effect.promise((signal) => ProcessTree.untilQuiet(pids, quiet, signal)), {
    duration: backgroundMillis,
    orElse: () => Effect.logWarning("the background work has not ended, and may affect the next event")
  })
}

/** Runs the events in order, up to the first whose operation fails. */
export const during = Effect.fnUntraced(function*(cluster: Cluster, events: ReadonlyArray<Event>, options: Options) {
  const rows = events.map(([name]) => rowOf(name))
  const kinds = kindsOf(cluster)
  const acknowledged = new Set<string>()
  let [position, sent] = [0, 0]

  const request = Effect.gen(function*() {
    const [row, kind, sentAt, start] = [rows[position]!, kinds[sent % kinds.length]!, new Date(), performance.now()]
    const key = `${kind}-${sent++}`
    const response = yield* cluster.send(kind, key)
    row.requests.push({ ...response, kind, sentAt, millis: performance.now() - start })
    if (response.isOk && kind !== "read" && kind !== "staleRead") acknowledged.add(key)
  })

  const sample = Effect.promise(async () => {
    const row = rows[position]!
    for (const { pid } of cluster.members.values()) {
      row.peakBytes = Math.max(row.peakBytes, await ProcessTree.anonymousMemory([pid]))
    }
  })

  const audit = Effect.fnUntraced(function*(row: Row, isLast: boolean) {
    if (isLast) { for (const key of Runs.occurrences(Runs.read(cluster.lifetimes), Date.now())) acknowledged.add(key) }
    // A job is acknowledged before it runs, and may wait for the lease of a removed member. It therefore counts as
    // lost only three minutes after the last event. Any other write must be there already.
    const { doubled, lost } = yield* compare(cluster, [...acknowledged]).pipe(
      Effect.retry({ schedule: Schedule.spaced(500), times: 10 }),
      Effect.tap(({ lost }) =>
        Effect.sync(() => row.lost.push(...[...lost].filter((key) => !isJob(key) && acknowledged.delete(key))))
      ),
      Effect.repeat({
        while: ({ lost }) => isLast && [...lost].some(isJob),
        schedule: Schedule.spaced(1000),
        times: 180
      })
    )
    row.lost.push(...[...lost].filter((key) => isLast && acknowledged.delete(key)))
    row.doubled.push(...[...doubled].filter((key) => !rows.some((each) => each.doubled.includes(key))))
  })

  const inFlight = yield* FiberSet.make()
  const send = Effect.flatMap(
    FiberSet.size(inFlight),
    (size) => size < options.maxInFlight ? FiberSet.run(inFlight, request) : Effect.void
  )
  // `Schedule.fixed` would exceed the rate: it repeats a tick whose timer fires early.
  let due = performance.now()
  const tick = Effect.suspend(() => Effect.sleep(Math.max(0, (due += 1000 / options.rate) - performance.now())))
  const load = yield* Effect.forkChild(Effect.forever(Effect.andThen(send, tick)))
  const sampler = yield* Effect.forkChild(Effect.repeat(sample, Schedule.spaced(500)))
  const finish = Effect.andThen(Fiber.interruptAll([load, sampler]), FiberSet.awaitEmpty(inFlight))

  /** Waits for the background work, and for a new request of each kind. */
  const observe = Effect.suspend(() => {
    const wanted = sent + kinds.length
    const requests = eventually("a request of each kind is sent", () => sent >= wanted, unlimited)
    return Effect.andThen(untilQuiet(cluster, options), requests)
  })

  for (const [at, [name, operation]] of events.entries()) {
    const [row, start, since] = [rows[position = at]!, performance.now(), Date.now()]
    yield* Effect.log(name)
    yield* operation.pipe(
      Effect.ensuring(Effect.sync(() => row.millis = performance.now() - start)),
      Effect.andThen(operation === idle ? Effect.void : observe),
      Effect.andThen(at === events.length - 1 ? finish : Effect.void),
      Effect.andThen(audit(row, at === events.length - 1)),
      Effect.raceFirst(cluster.crashed),
      Effect.timeout(options.limitMillis),
      Effect.catch((error) => Effect.sync(() => row.error = String(error)))
    )
    auditRuns(cluster, rows, row, since)
    row.warnings.push(...cluster.newWarnings())
    for (const line of [...stallsOf(row), ...faultsOf(row)]) yield* Effect.logWarning(line)
    yield* options.onRow?.(row) ?? Effect.void
    if (row.error !== undefined) break
  }
  yield* finish
  return rows.slice(0, position + 1)
})
