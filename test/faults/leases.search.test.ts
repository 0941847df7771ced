/** Tests expiring locks on a simulated cluster with injected faults and a separate skewed clock per machine. */
import * as Nemesis from "@effect-raft/testing/Nemesis"
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Layer, Option, Random } from "effect"
import { Locks } from "../../packages/raft/test/fixtures/Locks.ts"
import { SkewedClock } from "../../packages/testing/src/internal/simulation/skewedClock.ts"
import * as Seeds from "../fixtures/Seeds.ts"

/** A lock granted to a client. Both timestamps are in true time, which no node can observe. */
interface Lease {
  readonly name: string
  readonly millis: number
  readonly token: number
  readonly calledAt: number
  readonly grantedAt: number
}

/** True time in milliseconds. Uses the monotonic clock, because faults may step the clients' wall clocks. */
const trueTime = Effect.map(Clock.Clock, (clock) => Number(clock.monotonicTimeNanosUnsafe()) / 1_000_000)

/** The maximum rate error of a machine's clock, as a fraction. */
const maxDrift = 0.001

/** After a random delay, steps a machine's clock and changes its rate. */
const disturb = (clock: SkewedClock) =>
  Effect.gen(function*() {
    yield* Effect.sleep(yield* Random.nextIntBetween(100, 3000))
    clock.jump(yield* Random.nextIntBetween(-60_000, 60_000))
    clock.setRate(1 + maxDrift * (yield* Random.nextIntBetween(-100, 100)) / 100)
  })

/** Suspends a machine, which also stops its monotonic clock. */
const suspend = (clocks: ReadonlyMap<string, SkewedClock>): Nemesis.Fault => ({
  name: "suspend",
  happen: Effect.fnUntraced(function*(hands) {
    const id = hands.ids[yield* Random.nextIntBetween(0, hands.ids.length - 1)] ?? ""
    const millis = yield* Random.nextIntBetween(50, 2500)
    const wake = Effect.suspend(() => {
      clocks.get(id)?.suspended(millis)
      return hands.resume(id)
    })
    yield* hands.pause(id)
    yield* Effect.ensuring(Effect.sleep(millis), wake)
  })
})

/** Runs a cluster whose clients compete for eight locks. Returns the granted leases. */
const run = (seed: number) => {
  const clocks = new Map<string, SkewedClock>()
  const leases: Array<Lease> = []
  let owners = 0

  const node: typeof Locks.layer = Object.assign((options: Parameters<typeof Locks.layer>[0]) => {
    const clock = Layer.effect(
      Clock.Clock,
      Effect.gen(function*() {
        const base = yield* Clock.Clock
        const own = clocks.get(options.id) ?? new SkewedClock(() => base.currentTimeMillisUnsafe())
        clocks.set(options.id, own)
        yield* Effect.forkScoped(Effect.forever(disturb(own)))
        return own.over(base)
      })
    )
    return Layer.provide(Locks.layer(options), clock)
  }, { machine: Locks.layer.machine })

  const report = TestCluster.run({
    service: Locks,
    layer: node,
    // Whether a lock is free depends on time, so the leases are checked below instead of by a model.
    model: { initial: undefined, apply: () => [undefined, "done"] as const },
    action: Effect.all({ name: Random.nextIntBetween(1, 8), millis: Random.nextIntBetween(100, 1500) }),
    perform: Effect.fnUntraced(function*(locks, { millis, name }) {
      const calledAt = yield* trueTime
      const payload = { name: `lock ${name}`, owner: `owner ${owners++}`, millis }
      const token = yield* Effect.option(Effect.catchTag(locks.Take(payload), "Held", () => Effect.succeed(0)))
      const grantedAt = yield* trueTime
      if (Option.isSome(token) && token.value > 0) {
        leases.push({ name: payload.name, millis, token: token.value, calledAt, grantedAt })
      }
      return "done"
    })
  }, {
    seed,
    clients: 3,
    outside: 2,
    faults: 15,
    // The skewed clocks derive from the machine's wall clock and inject their own steps.
    kinds: [...Nemesis.all.filter(({ name }) => name !== "wrong-clock"), suspend(clocks)]
  })
  return { leases, report }
}

describe("an expiring lock", () => {
  it("never expires early under node, network and clock faults", () => {
    let count = 0
    for (let seed = Seeds.first; seed < Seeds.first + Seeds.amount(1, 30); seed++) {
      const { leases, report } = run(seed)
      assert.strictEqual(report.verdict, "good", `seed ${seed}: ${report.why}`)
      const byToken = leases.toSorted((left, right) => left.token - right.token)
      for (const [index, lease] of byToken.entries()) {
        const next = byToken.slice(index + 1).find(({ name }) => name === lease.name)
        if (next === undefined) continue
        const lasted = next.grantedAt - lease.calledAt
        const least = lease.millis * (1 - maxDrift) - 1
        assert.isAtLeast(lasted, least, `seed ${seed}: ${JSON.stringify([lease, next])}`)
      }
      count += leases.length
    }
    assert.isAbove(count, 50)
  })
})
