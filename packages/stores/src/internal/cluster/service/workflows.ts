/** How Effect's workflows and cron jobs appear among the requests. */

const workflow = "Workflow/"

/** The entities of the durable clocks. One has the name of the workflow that it wakes. */
export const timers = "Workflow/-/DurableClock"

interface Called {
  readonly type: string
  readonly tag: string
}

/** Everything of one workflow: the run, its activities, its timers, and what it waits for. */
export const isOfWorkflow = ({ type }: Pick<Called, "type">): boolean => type.startsWith(workflow)

/** The workflow itself. Its result is the reply. */
export const isRun = ({ tag, type }: Called): boolean => type.startsWith(workflow) && type !== timers && tag === "run"

export const isOfCronJob = ({ type }: Pick<Called, "type">): boolean => type.startsWith("ClusterCron/")
