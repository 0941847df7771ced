/** A service whose handlers a test supplies, on three nodes. */
import { TestCluster } from "@effect-raft/testing"
import { assert } from "@effect/vitest"
import { Cause, Effect, Exit, Logger, Schema } from "effect"
import { Raft, Replicated } from "effect-raft"
import * as OldLevels from "../../../../../../test/fixtures/OldLevels.ts"

export const ids = ["n1", "n2", "n3"]

export interface Script<S> {
  readonly state: Schema.Codec<S, unknown>
  readonly initial: NoInfer<S>
  readonly run: (state: S, n: number, now: number) => readonly [NoInfer<S>, unknown]
  readonly query?: (state: S) => unknown
  readonly timers?: { due: (state: S) => number; onDue: (state: S, now: number) => S; time?: "date" }
  readonly featureLevel?: number
}

export const defectOf = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.map(
    Effect.exit(effect),
    (exit) =>
      Exit.isFailure(exit) && Cause.hasDies(exit.cause) ? String(Cause.squash(exit.cause)) : assert.fail(`${exit}`)
  )

const build = <S>({ initial, query = () => undefined, run, state, timers }: Script<S>) => {
  const Service = Replicated.Service()("app/Script", {
    state: state as Schema.Codec<unknown, unknown>,
    commands: { Run: Replicated.command({ payload: { n: Schema.Int }, success: Schema.Any }) },
    queries: { Get: Replicated.query({ success: Schema.Any }), Query: Replicated.query({ success: Schema.Any }) }
  })
  const layer = Service.toLayer(initial, {
    Run: (current, { n }, _, now) => run(current as S, n, now),
    Get: (current) => current,
    Query: (current) => query(current as S)
  }, timers as never)
  return { Service, layer }
}

const operate = <S>(cluster: TestCluster.ScenarioCluster<unknown>, { Service }: ReturnType<typeof build>) => {
  const get = (id = "n1") => cluster.node(id).run(Service.use(({ Get }) => Get())) as Effect.Effect<S>
  const status = (id: string) => cluster.node(id).run(Raft.Raft.use((raft) => raft.status))
  const restart = (id: string) => Effect.andThen(cluster.node(id).kill, cluster.start(id))
  return {
    cluster,
    Service,
    get,
    status,
    run: (n = 1, id = "n1") => cluster.node(id).run(Service.use(({ Run }) => Run({ n }))),
    query: cluster.node("n1").run(Service.use(({ Query }) => Query())),
    /** Restarts n2 from its log and n3 from a snapshot, and returns the state that all members must then have. */
    agreed: Effect.gen(function*() {
      const expected = yield* get()
      yield* get("n3")
      yield* cluster.node("n3").run(Raft.Raft.use((raft) => raft.snapshot))
      yield* Effect.andThen(restart("n2"), restart("n3"))
      yield* Effect.sleep("20 seconds")
      for (const id of ids) {
        assert.deepStrictEqual(yield* get(id), expected, id)
        assert.deepStrictEqual((yield* status(id)).alarms?.filter(({ kind }) => kind === "state"), [])
      }
      return expected
    })
  }
}

export const startDate = Date.UTC(2031, 4, 6)

export const scenario = <S>(
  script: Script<S>,
  body: (nodes: ReturnType<typeof operate<S>>) => Generator<Effect.Effect<unknown, unknown>, void, never>
) => {
  const built = build(script)
  return TestCluster.scenario(
    script.featureLevel === undefined ? built.layer : OldLevels.nodesAt(script.featureLevel, built.layer),
    (cluster) => Effect.gen(() => body(operate<S>(cluster as never, built))),
    { startDate: new Date(startDate) }
  ).pipe(Effect.provide(Logger.layer([])))
}
