/** The service of a fleet of agents: each has one row of work and one lease. */
import { Option, Schema } from "effect"
import { Leases, Replicated, Table } from "effect-raft"

const Work = Table.schema(Schema.String, Schema.Struct({ value: Schema.String }), { indexes: {} })
const Names = Schema.Array(Schema.String)
const agent = Schema.String

/** Agents on other machines need a secret. Without one, a member would look up the local user of each connection. */
export const clientSecret = "the secret of the benchmark's agents"

export class Agents extends Replicated.Service<Agents>()("bench/Agents", {
  state: Schema.Struct({ work: Work, alive: Leases.schema(), expired: Names }),
  commands: {
    Assign: Replicated.command({ payload: { agent, value: Schema.String } }),
    Join: Replicated.command({ payload: { agent }, success: Leases.Lease }),
    Revoke: Replicated.command({ payload: { agents: Names } })
  },
  queries: {
    Assigned: Replicated.query({ payload: { agent }, success: Schema.String }),
    Expired: Replicated.query({ success: Names })
  }
}) {
  static readonly layer = Agents.toLayer(
    { work: Table.empty(Work), alive: Leases.empty, expired: [] },
    {
      Assign: (state, { agent, value }) => [{ ...state, work: Table.set(state.work, agent, { value }) }, undefined],
      Join: (state, { agent }) => {
        const [alive, lease] = Leases.grant(state.alive, agent, "10 seconds")
        return [{ ...state, alive }, lease]
      },
      Revoke: (state, { agents }) => [
        { ...state, alive: agents.reduce((alive, agent) => Leases.revoke(alive, agent), state.alive) },
        undefined
      ],
      Assigned: ({ work }, { agent }) => Option.getOrUndefined(Table.get(work, agent))?.value ?? "",
      Expired: ({ expired }) => expired
    },
    { onOutcome: { alive: (state, { key }) => ({ ...state, expired: [...state.expired, key] }) } }
  )
}
