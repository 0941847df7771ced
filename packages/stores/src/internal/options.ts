import type * as Duration from "effect/Duration"

/**
 * @category models
 * @since 0.1.0
 */
export interface Options {
  /**
   * How long the runner of Effect Cluster keeps its shards when nothing is heard of it. It must be the
   * `shardLockExpiration` of the runner's `ShardingConfig`. The default is 35 seconds, as there. An election must fit
   * in, so less than 6 seconds is refused.
   */
  readonly lockExpiration?: Duration.Input | undefined
  /**
   * How long an element of a queue waits for a worker of which nothing is heard. The default is 90 seconds. An election
   * must fit in, or another worker gets the element meanwhile.
   */
  readonly lease?: Duration.Input | undefined
  /**
   * How long finished workflows and runs of cron jobs are kept. Executed again after that, a workflow runs again. If it
   * has child workflows, choose more time than it takes. The default is 30 days. With `Duration.infinity`
   * they are kept for ever.
   */
  readonly workflowRetention?: Duration.Input | undefined
  /**
   * With so many requests of Effect Cluster in the memory of each member, new ones fail. Workflows and cron jobs that
   * are under way go on. The default is 200,000, which need about 300 MB. `Infinity` sets no limit. This is not the
   * `maxRequests` of `RaftConfig`.
   */
  readonly maxRequests?: number | undefined
}
