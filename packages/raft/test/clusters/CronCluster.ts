/** A simulated cluster whose nodes run one cron job, by default every minute. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { Clock, Cron, DateTime, Effect, Layer } from "effect"
import { type Raft, ReplicatedCron } from "effect-raft"

export const ids = ["n1", "n2", "n3"]
export const minute = 60_000

/** Sleeps until this many minutes after the start of the simulation. */
export const until = (minutes: number) =>
  Effect.flatMap(Clock.currentTimeMillis, (now) => Effect.sleep(minutes * minute - now))

interface Job extends Partial<ReplicatedCron.Options<unknown, never>> {
  readonly work?: Effect.Effect<unknown, unknown>
  /** How far the node's clock is ahead, in milliseconds. */
  readonly skew?: number
}

/** The scheduled minute of each run, and the node of the latest. */
interface Runs {
  readonly started: Array<number>
  readonly finished: Array<number>
  node: string
}

const skewed = (skew: number) =>
  Layer.effect(
    Clock.Clock,
    Effect.map(Clock.Clock, (clock): Clock.Clock =>
      Object.create(clock, {
        currentTimeMillis: { value: Effect.map(clock.currentTimeMillis, (now) => now + skew) },
        currentTimeMillisUnsafe: { value: () => clock.currentTimeMillisUnsafe() + skew }
      }))
  )

export const scenario = (
  jobOf: (id: string) => Job,
  program: (cluster: TestCluster.ScenarioCluster<ReplicatedCron.ReplicatedCron>, runs: Runs) => Effect.fn.Return<void>,
  seed = 1
) => {
  const runs: Runs = { started: [], finished: [], node: "" }
  const node = (options: Raft.Options) => {
    const { skew = 0, work = Effect.void, ...job } = jobOf(options.id)
    const execute = Effect.fnUntraced(function*(scheduled: DateTime.Utc) {
      const at = DateTime.toEpochMillis(scheduled) / minute
      runs.started.push(at)
      runs.node = options.id
      yield* work
      runs.finished.push(at)
    })
    return ReplicatedCron.make({ name: "job", cron: Cron.parseUnsafe("* * * * *"), execute, ...job }).pipe(
      Layer.provideMerge(ReplicatedCron.layer(options)),
      Layer.provide(skewed(skew))
    )
  }
  return TestCluster.scenario(node, (cluster) => Effect.gen(() => program(cluster, runs)), { seed })
}
