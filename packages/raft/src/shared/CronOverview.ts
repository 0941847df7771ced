/**
 * The state of the cron jobs, for `@effect-raft/cli`.
 *
 * @since 0.7.0
 */
export { type CronJob, jobs, retry } from "../internal/cron/cronOverview.ts"
