/** The state of the cron jobs, for `@effect-raft/cli`. */
export { type CronJob, find, jobs, remove, retry } from "../internal/cron/cronOverview.ts"
