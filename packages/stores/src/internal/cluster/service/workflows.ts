/**
 * Classifies the requests that belong to Effect's workflows and cron jobs.
 *
 * Effect does not export these names, and only a running cluster engine reveals them. Tests pin them instead: see
 * `docs/internals/decisions/private-details.md`.
 */

/** The prefixes of the entity types. */
export const workflow = "Workflow/"
export const cronJob = "ClusterCron/"

/** The entity type of durable clocks. Each entity is named after the workflow that it wakes. */
export const timers = "Workflow/-/DurableClock"

interface Target {
  readonly type: string
  readonly tag: string
}

/** Matches any request of a workflow: the run, its activities, its timers and the events that it awaits. */
export const isOfWorkflow = ({ type }: Pick<Target, "type">): boolean => type.startsWith(workflow)

/** Matches the workflow's `run` request, whose reply is the workflow's result. */
export const isRun = ({ tag, type }: Target): boolean => type.startsWith(workflow) && type !== timers && tag === "run"

export const isOfCronJob = ({ type }: Pick<Target, "type">): boolean => type.startsWith(cronJob)
