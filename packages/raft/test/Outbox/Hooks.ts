/** A service with a queue of calls, whose worker runs beside one node or in a remote client. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { Effect, type Layer, Logger, Schema, Stream } from "effect"
import { Locks, Outbox, type Raft, Replicated } from "effect-raft"

const Call = Schema.Struct({ group: Schema.String, n: Schema.Int })
export type Call = typeof Call.Type

const Calls = Outbox.schema(Call, { error: Schema.Struct({ code: Schema.Int }) })

export class Hooks extends Replicated.Service<Hooks>()("test/Hooks", {
  state: Schema.Struct({ calls: Calls }),
  commands: {
    Add: Replicated.command({ payload: { groups: Schema.Array(Schema.String), n: Schema.optionalKey(Schema.Int) } }),
    Cancel: Replicated.command({ payload: { group: Schema.String } })
  },
  queries: {
    Pending: Replicated.query({ success: Schema.Int }),
    Dead: Replicated.query({ success: Schema.Array(Schema.String) })
  }
}) {
  static readonly layer = Hooks.toLayer(
    { calls: Outbox.empty(Calls) },
    {
      Add: ({ calls }, { groups, n = 0 }) => [
        { calls: groups.reduce((all, group) => Outbox.add(all, { group, n }, { group }), calls) },
        undefined
      ],
      Cancel: ({ calls }, { group }) => [{ calls: Outbox.cancelGroup(calls, group) }, undefined],
      Pending: ({ calls }) => Outbox.counts(calls).pending,
      Dead: ({ calls }) => Array.from(Outbox.deadLetters(calls), ({ cause }) => cause)
    }
  )
}

export const calls = { service: Hooks, queue: "calls" } as const

export const node = (options: Raft.Options) => Replicated.node([Hooks.layer, Locks.layer], options)

export const drained = Replicated.watch(Hooks, "Pending").pipe(Stream.takeUntil((n) => n === 0), Stream.runDrain)

export const groupsOf = (name: string, length: number) => Array.from({ length }, (_, index) => `${name}${index}`)

/** Rare heartbeats and renewals make hours of virtual time cheap. */
export const lease = "10 minutes"

export const onSoleNode = <E>(
  worker: Layer.Layer<never, never, Hooks | Locks.Locks>,
  script: (hooks: Hooks["Service"]) => Effect.Effect<void, E, Hooks | Locks.Locks>,
  layer = node
) =>
  TestCluster.scenario(
    layer,
    (cluster) => cluster.leader.run(Effect.provide(Hooks.use(script), worker)),
    { nodes: 1, config: { electionTimeout: 60_000, heartbeatInterval: 20_000 } }
  ).pipe(Effect.provide(Logger.layer([])))
