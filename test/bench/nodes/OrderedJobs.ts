/** A service whose commands add jobs to an outbox. */
import { Schema } from "effect"
import { Outbox, Replicated } from "effect-raft"
import { groupOf } from "./jobWorkload.ts"

const Jobs = Outbox.schema(Schema.Int)

export class OrderedJobs extends Replicated.Service<OrderedJobs>()("bench/OrderedJobs", {
  state: Schema.Struct({ jobs: Jobs, completed: Schema.Int }),
  commands: { Add: Replicated.command({ payload: { jobs: Schema.Array(Schema.Int) } }) },
  queries: { Completed: Replicated.query({ success: Schema.Int }) }
}) {
  static readonly layer = OrderedJobs.toLayer(
    { jobs: Outbox.empty(Jobs), completed: 0 },
    {
      Add: (state, { jobs }) => [
        { ...state, jobs: jobs.reduce((all, job) => Outbox.add(all, job, { group: groupOf(job) }), state.jobs) },
        undefined
      ],
      Completed: ({ completed }) => completed
    },
    {
      onOutcome: {
        jobs: (state, { _tag }) => _tag === "Success" ? { ...state, completed: state.completed + 1 } : state
      }
    }
  )
}
