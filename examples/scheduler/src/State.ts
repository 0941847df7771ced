/** The scheduler's state, and the placement of tasks on agents. */
import { Option, Schema } from "effect"
import { Leases, Table } from "effect-raft"

/** The number of tasks that an agent runs concurrently. It also bounds the work of each handler. */
const slots = 4

/** A task without an agent is pending. */
const Tasks = Table.schema(Schema.Int, Schema.Struct({ work: Schema.String, agent: Schema.NullOr(Schema.String) }), {
  indexes: {
    byAgent: ({ agent }) => agent === null ? undefined : [agent],
    pending: ({ agent }) => agent === null ? [0] : undefined
  }
})

/** The agents that have a lease. The index lists those with a free slot, the least loaded first. */
const Agents = Table.schema(Schema.String, Schema.Struct({ load: Schema.Int }), {
  indexes: { free: ({ load }) => load < slots ? [load] : undefined }
})

export const State = Schema.Struct({ alive: Leases.schema(), agents: Agents, tasks: Tasks, lastId: Schema.Int })
export type State = typeof State.Type

export const initial: State = { alive: Leases.empty, agents: Table.empty(Agents), tasks: Table.empty(Tasks), lastId: 0 }

export const tasksOf = ({ tasks }: State, agent: string) =>
  Array.from(Table.range(tasks, "byAgent", { prefix: [agent] }), ([id, { work }]) => ({ id, work }))

/** Lists an agent with its current number of tasks. */
export const withLoadOf = (state: State, agent: string): State => ({
  ...state,
  agents: Table.set(state.agents, agent, { load: Table.count(state.tasks, "byAgent", { prefix: [agent] }) })
})

const assign = (state: State, id: number, agent: string | null): State => ({
  ...state,
  tasks: Table.modify(state.tasks, id, (task) => ({ ...task, agent }))
})

/** Gives the oldest pending tasks to the least loaded agents, while any has a free slot. */
export const place = (state: State): State => {
  const next = Option.all([Table.first(state.tasks, "pending"), Table.first(state.agents, "free")])
  if (Option.isNone(next)) return state
  const [[id], [agent]] = next.value
  return place(withLoadOf(assign(state, id, agent), agent))
}

/** Removes an agent, and moves its tasks to the others. */
export const evict = (state: State, agent: string): State => {
  const released = tasksOf(state, agent).reduce((state, { id }) => assign(state, id, null), state)
  return place({ ...released, agents: Table.remove(released.agents, agent) })
}
