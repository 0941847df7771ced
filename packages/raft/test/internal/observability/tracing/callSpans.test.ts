/** Tests the spans that a cluster and its callers emit. */
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer, Option, Random, Result, Schema, Tracer } from "effect"
import * as MemoryNetwork from "effect-raft/MemoryNetwork"
import * as Replicated from "effect-raft/Replicated"
import { TestClock } from "effect/testing"
import { until } from "../../../../../../test/fixtures/TestNodes.ts"
import { settle } from "../../../../../../test/fixtures/VirtualTime.ts"
import * as CallSpans from "../../../../src/internal/observability/tracing/callSpans.ts"
import * as TypedCluster from "../../../clusters/TypedCluster.ts"

class Counter extends Replicated.Service<Counter>()("app/Counter", {
  state: Schema.Int,
  commands: {
    Add: Replicated.command({ payload: { amount: Schema.Int }, success: Schema.Int }),
    Take: Replicated.command({ payload: { amount: Schema.Int }, success: Schema.Int, error: Schema.String })
  },
  queries: { Total: Replicated.query({ success: Schema.Int }) }
}) {
  static readonly layer = Counter.toLayer(0, {
    Add: (total, { amount }) => [total + amount, total + amount],
    Take: (total, { amount }) => amount > total ? Result.fail("empty") : [total - amount, total - amount],
    Total: (total) => total
  })
}

/** Runs the effect with a tracer that records spans in start order. */
const recorded = <A, E, R>(test: (spans: ReadonlyArray<Tracer.Span>) => Effect.Effect<A, E, R>) =>
  Effect.suspend(() => {
    const spans: Array<Tracer.Span> = []
    const tracer = Tracer.make({
      span: (options) => {
        const span = new Tracer.NativeSpan(options)
        spans.push(span)
        return span
      }
    })
    return Random.withSeed(Effect.withTracer(test(spans), tracer), "spans")
  })

const newest = (spans: ReadonlyArray<Tracer.Span>, name: string): Tracer.Span =>
  spans.findLast((span) => span.name === name) ?? assert.fail(`there is no span ${name}`)

const attributesOf = ({ attributes }: Tracer.Span) => Object.fromEntries(attributes)

const parentOf = ({ parent }: Tracer.Span) => Option.getOrUndefined(parent)?.spanId

const exitOf = ({ status }: Tracer.Span) => status._tag === "Ended" ? status.exit._tag : "Open"

const startAll = Effect.fnUntraced(function*() {
  const cluster = yield* TypedCluster.make()
  const nodes = yield* Effect.forEach(TypedCluster.ids, (id) => cluster.start(id, Counter.layer))
  yield* settle(cluster.lead("n1"))
  const [leader = assert.fail(), follower = assert.fail()] = nodes.map((node) => Context.get(node, Counter))
  return { ...cluster, leader, follower }
})

describe("spans of a typed service", () => {
  it.effect("record each command's node, its log index and whether it was forwarded", () =>
    recorded((spans) =>
      Effect.gen(function*() {
        const { follower, leader, rafts } = yield* startAll()
        for (const [node, counter] of [["n1", leader], ["n2", follower]] as const) {
          yield* settle(Effect.withSpan(counter.Add({ amount: 2 }), "caller"))
          const span = newest(spans, "Counter.Add")
          const { last } = yield* rafts()[0]?.status ?? assert.fail()
          assert.deepStrictEqual(attributesOf(span), {
            "raft.cluster": "raft",
            "raft.node": node,
            "raft.service": "app/Counter",
            "raft.index": last,
            "raft.forwarded": node === "n2"
          })
          assert.strictEqual(parentOf(span), newest(spans, "caller").spanId)
          assert.strictEqual(exitOf(span), "Success")
        }
      })
    ))

  it.effect("cover queries and failed commands", () =>
    recorded((spans) =>
      Effect.gen(function*() {
        const { leader } = yield* startAll()
        assert.strictEqual(yield* settle(leader.Total()), 0)
        assert.deepStrictEqual(attributesOf(newest(spans, "Counter.Total")), {
          "raft.cluster": "raft",
          "raft.node": "n1",
          "raft.service": "app/Counter"
        })
        assert.strictEqual(yield* settle(Effect.flip(leader.Take({ amount: 1 }))), "empty")
        assert.strictEqual(exitOf(newest(spans, "Counter.Take")), "Failure")
      })
    ))

  it.effect("have the kind `client` on a remote client", () =>
    recorded((spans) =>
      Effect.gen(function*() {
        const { network } = yield* startAll()
        const members = TypedCluster.ids.map((id) => ({ id, address: id }))
        const remote = yield* Layer.build(
          Replicated.client([Counter], { members }).pipe(
            Layer.provide(MemoryNetwork.layerTransport),
            Layer.provide(Layer.succeed(MemoryNetwork.MemoryNetwork, network))
          )
        )
        const counter = Context.get(remote, Counter)
        yield* settle(counter.Add({ amount: 2 }))
        assert.strictEqual(yield* settle(counter.Total()), 2)
        for (const name of ["Counter.Add", "Counter.Total"]) {
          const span = newest(spans, name)
          assert.strictEqual(span.kind, "client")
          assert.deepStrictEqual(attributesOf(span), { "raft.service": "app/Counter" })
        }
      })
    ))

  it.effect("are not created with Effect's default tracer", () =>
    Effect.gen(function*() {
      const call = CallSpans.ofService("app/Counter", "internal", {})("Add")
      const hasSpan = CallSpans.during(call, (applied) => Effect.succeed(applied !== undefined))
      assert.isFalse(yield* Effect.withSpan(hasSpan, "caller"))
      assert.isTrue(yield* recorded(() => hasSpan))
    }))
})

describe("spans of a node", () => {
  it.effect("cover elections, snapshots and operator requests", () =>
    recorded((spans) =>
      Effect.gen(function*() {
        const { leader, rafts, start, stop } = yield* startAll()
        const won = spans.filter((span) => attributesOf(span)["raft.won"] === true)
        const [raft = assert.fail()] = rafts()
        const { term } = yield* raft.status
        const last = won.at(-1) ?? assert.fail("no election was won")
        assert.deepStrictEqual(attributesOf(last), {
          "raft.cluster": "raft",
          "raft.node": "n1",
          "raft.term": term,
          "raft.won": true
        })
        assert.strictEqual(newest(spans, "Raft.transfer").attributes.get("raft.to"), "n1")

        yield* settle(leader.Add({ amount: 1 }))
        const index = yield* settle(Effect.withSpan(raft.snapshot, "caller"))
        const taken = newest(spans, "Raft.takeSnapshot")
        assert.deepInclude(attributesOf(taken), { "raft.node": "n1", "raft.index": index })
        assert.strictEqual(exitOf(taken), "Success")
        assert.isUndefined(parentOf(taken))

        yield* stop("n1")
        yield* start("n1", Counter.layer)
        yield* TestClock.adjust(1000)
        assert.deepInclude(attributesOf(newest(spans, "Raft.restoreSnapshot")), { "raft.index": index })

        yield* Effect.firstSuccessOf(rafts().map((each) => settle(Effect.withSpan(each.remove("n3"), "caller"))))
        const removal = newest(spans, "Raft.changeMembership")
        assert.strictEqual(removal.attributes.get("raft.change"), "Remove")
        assert.strictEqual(parentOf(removal), newest(spans, "caller").spanId)
      })
    ))

  it.effect("end when the node closes", () =>
    recorded((spans) =>
      Effect.gen(function*() {
        const { start, stop } = yield* TypedCluster.make()
        yield* start("n1", Counter.layer)
        const isOpen = () => spans.some((each) => each.name === "Raft.election" && exitOf(each) === "Open")
        yield* until(Effect.sync(() => isOpen() ? Option.some(true) : Option.none()))
        yield* stop("n1")
        assert.strictEqual(exitOf(newest(spans, "Raft.election")), "Failure")
      })
    ))
})
