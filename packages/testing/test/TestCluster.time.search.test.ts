/** Tests `TestCluster.run` with a model that reads the cluster time. */
import { Nemesis, TestCluster } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer, Random, Schema } from "effect"
import { Replicated } from "effect-raft"
import { ifComplete } from "../../../test/fixtures/completeRun.ts"

class Links extends Replicated.Service<Links>()("test/Links", {
  state: Schema.Record(Schema.String, Schema.Finite),
  commands: {
    Issue: Replicated.command({ payload: { key: Schema.String, millis: Schema.Int } }),
    Redeem: Replicated.command({ payload: { key: Schema.String }, success: Schema.Boolean })
  },
  queries: { TimeLeft: Replicated.query({ payload: { key: Schema.String }, success: Schema.Finite }) }
}) {}

/** `grace` is a bug: an expired link can still be redeemed for that long. */
const layerOf = (grace: number, time: "cluster" | "date" = "cluster") =>
  Links.toLayer(
    {},
    {
      Issue: (all, { key, millis }, _, now) => [{ ...all, [key]: now + millis }, undefined],
      Redeem: (all, { key }, _, now) => [{ ...all, [key]: -1000 }, now < (all[key] ?? -1000) + grace],
      TimeLeft: (all, { key }, _, now) => Math.max(0, (all[key] ?? -1000) - now)
    },
    { time }
  )

interface Action {
  readonly _tag: "Issue" | "Redeem" | "TimeLeft"
  readonly key: string
  readonly millis: number
}

type Result = void | boolean | number

const subjectOf = (grace: number) => ({
  service: Links,
  layer: layerOf(grace),
  model: {
    initial: -1000,
    keyOf: ({ key }: Action) => key,
    apply: (expiry: number, { _tag, millis }: Action, now: number): readonly [number, Result] => {
      if (_tag === "Issue") return [now + millis, undefined]
      return _tag === "Redeem" ? [-1000, now < expiry] : [expiry, Math.max(0, expiry - now)]
    }
  },
  action: Effect.all({
    _tag: Random.choice(["Issue", "Redeem", "TimeLeft"] as const),
    key: Random.choice(["a", "b", "c"] as const),
    millis: Random.nextIntBetween(1, 200)
  }),
  perform: (links: Links["Service"], action: Action): Effect.Effect<Result, Replicated.RequestError> =>
    links[action._tag](action)
})

it.each([1, ...ifComplete(2, 3)])(
  "a model that expires links accepts a correct service under faults: seed %d",
  (seed) => {
    const report = TestCluster.run(subjectOf(0), { seed, outside: 1 })
    assert.strictEqual(report.verdict, "good", report.why)
    const redeemed = report.operations.flatMap(({ action, outcome }) =>
      action._tag === "Redeem" && outcome._tag === "Ok" ? [outcome.result] : []
    )
    assert.includeMembers(redeemed, [true, false])
  }
)

it("a model gets the dates of a service with dates, which start at `startDate` and ignore a wrong clock", () => {
  const [subject, start, dates] = [subjectOf(0), Date.UTC(2027, 5, 1), new Set<number>()]
  const apply = (expiry: number, action: Action, now: number) => {
    dates.add(now)
    return subject.model.apply(expiry, action, now)
  }
  const report = TestCluster.run(
    { ...subject, layer: layerOf(0, "date"), model: { ...subject.model, apply } },
    { seed: 1, startDate: new Date(start), kinds: [Nemesis.wrongDate], faults: 4, clients: 1 }
  )
  assert.strictEqual(report.verdict, "good", report.why)
  assert.deepStrictEqual(report.faults, { "wrong-date": 4 })
  assert.closeTo(Math.min(...dates), start, 2000)
  assert.isAtMost(Math.max(...dates), start + report.duration)
})

it("a model that expires links finds a service that expires them late, and shows the times", () => {
  const report = TestCluster.run(subjectOf(20), { seed: 1 })
  assert.strictEqual(report.verdict, "not linearizable")
  assert.match(report.why, /"Redeem".*"now":\d+\} = true/)
})

it("a model gets the cluster time across a restore", () => {
  const report = TestCluster.run(subjectOf(0), { seed: 1, faults: 2, kinds: [Nemesis.restoration] })
  assert.strictEqual(report.verdict, "good", report.why)
})

it("a model gets the cluster time if the calls of a request cannot be matched with their handlers", () => {
  class Stamps extends Replicated.Service<Stamps>()("test/Stamps", {
    state: Schema.Null,
    commands: { Stamp: Replicated.command({ success: Schema.Finite }) },
    queries: {}
  }) {}
  class Stamper extends Context.Service<Stamper, {
    readonly stamp: Effect.Effect<number, Replicated.RequestError>
  }>()("test/Stamper") {}
  const stamps = Stamps.toLayer(null, { Stamp: (state, _, __, now) => [state, now] })
  const stamper = Layer.effect(Stamper, Stamps.useSync((client) => ({ stamp: client.Stamp() })))
  const report = TestCluster.run(
    {
      service: Stamper,
      layer: (options) => Layer.provideMerge(stamper, stamps(options)),
      model: { initial: null, apply: (state, _, now) => [state, now] },
      action: Effect.void,
      perform: ({ stamp }) => stamp
    },
    { seed: 1, faults: 3 }
  )
  assert.strictEqual(report.verdict, "good", report.why)
})
