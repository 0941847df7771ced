/** Which watches a write reruns, and what the metrics report. */
import { RaftNode } from "@effect-raft/node"
import { TestCluster } from "@effect-raft/testing"
import * as MetricsRoute from "@effect-raft/transport/MetricsRoute"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Stream } from "effect"
import { Replicated } from "effect-raft"
import { layer, type reads, Store, type writes } from "./Store.ts"

const write = (name: keyof typeof writes, a: number, b: number) =>
  Effect.andThen(Store.use((store) => store.Write({ name, a, b })), Effect.sleep(500))

/** Watches a step with each argument from 0 to 9, and returns the latest results. */
const watchTen = Effect.fnUntraced(function*(step: keyof typeof reads, options = {}) {
  const latest: Array<string> = []
  for (let n = 0; n < 10; n++) {
    const results = Replicated.watch(Store, "Run", { n, steps: [step] }, options)
    yield* Effect.forkChild(Stream.runForEach(results, (text) => Effect.sync(() => latest[n] = text)))
  }
  yield* Effect.sleep(500)
  return latest
})

it.effect.each(
  [
    { step: "row", change: "set", time: "cluster" },
    { step: "row", change: "set", time: "date" },
    { step: "row", change: "set", time: "cluster", options: { maxAge: 60_000 } },
    { step: "row", change: "set", time: "cluster", isRemote: true },
    { step: "group", change: "set", time: "cluster" },
    { step: "memoized", change: "set", time: "cluster" },
    { step: "nested", change: "setNested", time: "cluster" },
    { step: "pairs", change: "pair", time: "cluster" },
    { step: "lease", change: "grant", time: "cluster" }
  ] as const
)("a write reruns only the watch that it concerns: %j", (each) => {
  let runs = 0
  const node = RaftNode.serve([layer({ time: each.time, onRun: () => runs++ })])
  return TestCluster.scenario(node, (cluster) =>
    cluster.leader.run(Effect.scoped(Effect.gen(function*() {
      yield* write("point", 1, 0)
      const services = yield* "isRemote" in each ? Layer.build(cluster.client([Store])) : Effect.context<Store>()
      const latest = yield* Effect.provideContext(watchTen(each.step, "options" in each ? each.options : {}), services)
      const before = [...latest]
      runs = 0
      yield* write("point", 2, 0)
      yield* write(each.change, 3, 7)
      assert.deepStrictEqual(latest.flatMap((text, n) => text === before[n] ? [] : [n]), [3])
      assert.strictEqual(runs, 1)
    }))), { nodes: 1, startDate: "2027-01-01" })
})

it.effect("the metrics name a query that reads a whole table", () =>
  TestCluster.scenario(RaftNode.serve([layer({})]), (cluster) =>
    cluster.leader.run(Effect.gen(function*() {
      yield* write("point", 1, 0)
      yield* Effect.all([watchTen("row"), watchTen("size")])
      yield* write("set", 3, 7)
      const text = yield* MetricsRoute.text
      const valueOf = (series: string) => new RegExp(`^effect_raft_${series}.*\\} (\\d+)$`, "m").exec(text)?.[1]
      const ofRun = "\\{.*query=\"test/Store.Run\""
      assert.deepStrictEqual(
        ["watches\\{", `watches_untracked${ofRun}`, `watch_reruns_total${ofRun}`].map(valueOf),
        ["20", "10", "11"]
      )
      assert.isAbove(Number(valueOf("watch_round_seconds_count")), 0)
    })), { nodes: 1 }))

it.effect("writes that do not concern a watch do not postpone its refresh", () => {
  let runs = 0
  return TestCluster.scenario(
    RaftNode.serve([layer({ onRun: () => runs++ })]),
    (cluster) =>
      cluster.leader.run(Effect.gen(function*() {
        yield* write("point", 0, 0)
        yield* watchTen("row", { refreshInterval: 2000, maxAge: 700 })
        runs = 0
        for (let a = 1; a <= 9; a++) yield* write("point", a, 0)
        assert.strictEqual(runs, 20)
      })),
    { nodes: 1 }
  )
})
