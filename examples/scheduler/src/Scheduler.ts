/** The replicated service: it grants each agent a lease, and assigns tasks to the agents that have one. */
import { Option, Result, Schema } from "effect"
import { Leases, Replicated, Table } from "effect-raft"
import { evict, initial, place, State, tasksOf, withLoadOf } from "./State.ts"

/** The sender's lease has ended, so its tasks may belong to another agent. */
export class Fenced extends Schema.TaggedError<Fenced>()("Fenced", {}) {}

export class Full extends Schema.TaggedError<Full>()("Full", {}) {}

/** The maximum number of unfinished tasks. */
const maxTasks = 100_000

export const Task = Schema.Struct({ id: Schema.Int, work: Schema.String.check(Schema.isMaxLength(1000)) })
export type Task = typeof Task.Type

const Holder = { agent: Schema.String, token: Schema.Int }

const holdsLease = ({ alive }: State, agent: string, token: number): boolean =>
  Option.exists(Leases.get(alive, agent), (lease) => lease.token === token)

export class Scheduler extends Replicated.Service<Scheduler>()("example/Scheduler", {
  state: State,
  commands: {
    Submit: Replicated.command({ payload: { work: Task.fields.work }, success: Schema.Int, error: Full }),
    Join: Replicated.command({ payload: { agent: Schema.String }, success: Leases.Lease }),
    Finish: Replicated.command({ payload: { ...Holder, id: Schema.Int }, error: Fenced }),
    Leave: Replicated.command({ payload: Holder, error: Fenced })
  },
  queries: {
    Assignments: Replicated.query({ payload: { agent: Schema.String }, success: Schema.Array(Task) }),
    IsFinished: Replicated.query({ payload: { id: Schema.Int }, success: Schema.Boolean })
  }
}) {
  static readonly layer = Scheduler.toLayer(initial, {
    Submit: (state, { work }) => {
      if (state.tasks.size >= maxTasks) return Result.fail(new Full())
      const id = state.lastId + 1
      return [place({ ...state, tasks: Table.set(state.tasks, id, { work, agent: null }), lastId: id }), id]
    },
    // An agent that restarts within its period keeps its tasks. Its new token fences its previous process.
    Join: (state, { agent }) => {
      const [alive, lease] = Leases.grant(state.alive, agent, "10 seconds")
      return [place(withLoadOf({ ...state, alive }, agent)), lease]
    },
    // An agent may repeat this command. It has no effect unless the task is assigned to that agent.
    Finish: (state, { agent, id, token }) => {
      if (!holdsLease(state, agent, token)) return Result.fail(new Fenced())
      if (!Option.exists(Table.get(state.tasks, id), (task) => task.agent === agent)) return [state, undefined]
      return [place(withLoadOf({ ...state, tasks: Table.remove(state.tasks, id) }, agent)), undefined]
    },
    Leave: (state, { agent, token }) =>
      holdsLease(state, agent, token)
        ? [evict({ ...state, alive: Leases.revoke(state.alive, agent) }, agent), undefined]
        : Result.fail(new Fenced()),
    // This query reads one prefix of an index, so a write reruns only the watches of the agents that it concerns.
    Assignments: (state, { agent }) => tasksOf(state, agent),
    IsFinished: ({ lastId, tasks }, { id }) => Option.isNone(Table.get(tasks, id)) && id <= lastId
  }, {
    // The expiry and the reassignment are one log entry, so no task is ever assigned to an agent without a lease.
    onOutcome: { alive: (state, { key }) => evict(state, key) }
  })
}
