/** A service with leases, and a simulated cluster that checks its holders. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert } from "@effect/vitest"
import { Effect, Layer, Logger, Schedule, Schema, Stream } from "effect"
import { Leases, Raft, Replicated } from "effect-raft"

const Keys = Schema.Array(Schema.String)

export class Fleet extends Replicated.Service<Fleet>()("test/Fleet", {
  state: Schema.Struct({ alive: Leases.schema(), down: Keys }),
  commands: {
    Join: Replicated.command({ payload: { key: Schema.String, millis: Schema.Int }, success: Leases.Lease }),
    Evict: Replicated.command({ payload: { key: Schema.String } }),
    Reset: Replicated.command({}),
    ResetAndJoin: Replicated.command({ payload: { key: Schema.String }, success: Leases.Lease })
  },
  queries: {
    Down: Replicated.query({ success: Keys }),
    Keys: Replicated.query({ success: Keys }),
    Size: Replicated.query({ success: Schema.Int })
  }
}) {
  static readonly layer = Fleet.toLayer(
    { alive: Leases.empty, down: [] },
    {
      Join: (state, { key, millis }) => {
        const [alive, lease] = Leases.grant(state.alive, key, millis)
        return [{ ...state, alive }, lease]
      },
      Evict: (state, { key }) => [{ ...state, alive: Leases.revoke(state.alive, key) }, undefined],
      Reset: (state) => [{ ...state, alive: Leases.empty }, undefined],
      ResetAndJoin: (state, { key }) => {
        const [alive, lease] = Leases.grant(Leases.empty, key, "10 seconds")
        return [{ ...state, alive }, lease]
      },
      Down: ({ down }) => down,
      Keys: ({ alive }) => Leases.keys(alive),
      Size: ({ alive }) => Leases.size(alive)
    },
    {
      onOutcome: {
        alive: (state, { key }) => {
          if (key === "poison") throw new Error("this lease cannot end")
          return { ...state, down: [...state.down, key] }
        }
      }
    }
  )
}

const patiently = Effect.retry(Schedule.spaced("200 millis"))

export const join = (key: string, millis = 10_000) => patiently(Fleet.use((fleet) => fleet.Join({ key, millis })))

export const down = patiently(Fleet.use((fleet) => fleet.Down()))

export const status = Raft.Raft.use((raft) => raft.status)

/** Calls an operation that the field has added, which the client's type omits. */
export const send = (name: string, payload: object) =>
  Fleet.use((fleet): Effect.Effect<unknown, Replicated.RequestError> => Reflect.get(fleet, name)(payload))

export type Cluster = TestCluster.ScenarioCluster<Fleet | Raft.Raft>

/** Holds a lease until it has ended. */
export type Hold = (lease: Leases.Lease) => Effect.Effect<never, unknown, Fleet>

const config = { electionTimeout: "500 millis", heartbeatInterval: "100 millis" } as const

/** Each member checks that no work runs under a lease once that member has applied its expiry. */
export const scenario = <E>(
  body: (cluster: Cluster, hold: Hold) => Effect.Effect<unknown, E>,
  { allows, ...options }: { readonly seed?: number; readonly nodes?: number; readonly allows?: Replicated.Allowed } = {}
) => {
  const working = new Set<string>()
  const overlaps: Array<string> = []
  const check = Stream.runForEach(
    Replicated.watch(Fleet, "Down", {}, { consistency: "stale" }),
    (keys) => Effect.sync(() => overlaps.push(...keys.filter((key) => working.has(key))))
  )
  const hold: Hold = (lease) => {
    const work = Effect.ensuring(
      Effect.andThen(Effect.sync(() => working.add(lease.key)), Effect.never),
      Effect.sync(() => working.delete(lease.key))
    )
    return Effect.retry(Leases.hold(Fleet, "alive", lease, work), {
      while: (error) => error._tag === "Lost" && !error.hasEnded
    })
  }
  const node = (own: Raft.Options) =>
    Layer.provideMerge(
      Layer.effectDiscard(Effect.forkScoped(patiently(check))),
      Fleet.layer({ ...own, ...allows && { allows } })
    )
  return TestCluster.scenario(
    node,
    (cluster) => Effect.andThen(body(cluster, hold), Effect.sync(() => assert.deepStrictEqual(overlaps, []))),
    { config, ...options }
  ).pipe(Effect.provide(Logger.layer([])))
}
