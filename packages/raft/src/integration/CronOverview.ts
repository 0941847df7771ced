/** The state of the cron jobs, for `@effect-raft/cli`. */
export { type CronJob, jobs, retry } from "../internal/cron/cronOverview.ts"
