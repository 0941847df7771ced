/** Tests remote TCP and HTTP clients under fault injection. */
import * as Nemesis from "@effect-raft/testing/Nemesis"
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Random } from "effect"
import * as Seeds from "../../../../../test/fixtures/Seeds.ts"
import * as Lists from "../../Lists.ts"
import * as RunCounts from "../../RunCounts.ts"

const run = (seed: number, options: Partial<TestCluster.PageOptions> = {}) => {
  const mayShrink = options.kinds?.includes(Nemesis.restoration) === true
  return TestCluster.runPromise(Lists.subject(mayShrink), { seed, clients: 1, outside: 2, pages: 3, ...options })
}

type Report = Awaited<ReturnType<typeof run>>

/** Asserts that the run had no violation. Returns false if the checker reached its limit. */
const isDecided = ({ seed, trace, verdict, why }: Report): boolean => {
  if (verdict === "undecided") return false
  assert.strictEqual(verdict, "good", `seed ${seed}: ${why}\n${trace.slice(-30).join("\n")}`)
  return true
}

/** For two seconds, proxies reject most requests, and forward some of those later. */
const proxyRejections: Nemesis.Fault = {
  name: "refusals",
  happen: ({ web }) => {
    const set = (refuse: number) =>
      Effect.sync(() => web !== undefined && (web.faults = { cut: 0, double: 0, refuse, delay: [0, 5] }))
    return Effect.ensuring(Effect.andThen(set(0.9), Effect.sleep(2000)), set(0))
  }
}

/** Kills the leader while it waits for slow disks, and restarts it before any timeout expires. */
const quickRestart: Nemesis.Fault = {
  name: "relapse",
  happen: ({ ids, kill, latency, leader, start }) => {
    const slow = Effect.sync(() => ids.forEach((id) => latency.set(id, 300)))
    const fast = Effect.sync(() => ids.forEach((id) => latency.delete(id)))
    const crashLeader = Effect.gen(function*() {
      yield* Effect.sleep(yield* Random.nextIntBetween(0, 1000))
      const { id = "" } = (yield* leader) ?? {}
      yield* Effect.ensuring(Effect.andThen(kill(id), Effect.sleep(20)), start(id))
    })
    return Effect.ensuring(Effect.andThen(slow, crashLeader), fast)
  }
}

/** Runs with few fault kinds. They are short, so the checker can decide nearly all of them. */
const focusedRuns: Readonly<Record<string, Partial<TestCluster.PageOptions>>> = {
  "each command is applied exactly once, even if messages are duplicated": {
    kinds: [Nemesis.flaky],
    meanwhile: [Nemesis.flaky],
    pages: 0,
    operators: 0,
    faults: 5
  },
  "a command reported as rejected by a proxy is not applied": {
    kinds: [proxyRejections],
    meanwhile: [],
    clients: 0,
    outside: 0,
    operators: 0,
    faults: 4
  },
  "a membership change reported as rejected is not committed": {
    kinds: [Nemesis.isolate, Nemesis.kill, quickRestart],
    meanwhile: [Nemesis.flaky],
    outside: 0,
    pages: 0,
    operators: 3,
    faults: 12
  },
  "HTTP clients continue after a restore from backup": {
    kinds: [Nemesis.restoration],
    meanwhile: [Nemesis.sleep],
    outside: 0,
    operators: 0,
    faults: 1
  }
}

describe("remote clients", () => {
  it.for(Seeds.several(1, 6))(
    "stay linearizable under every fault, seed %i",
    async (seed, { task }) => {
      const report = await run(seed, { faults: Seeds.amount(10, 10, 4) })
      RunCounts.record(task, report)
      isDecided(report)
    }
  )

  it.for(Object.entries(focusedRuns))("%s", async ([, options], { task }) => {
    const decided: Array<boolean> = []
    for (const seed of Seeds.several(2, 12)) {
      const report = await run(seed, options)
      RunCounts.record(task, report)
      decided.push(isDecided(report))
    }
    assert.isAbove(decided.filter(Boolean).length, decided.length / 2)
  })

  it.for(Seeds.several(1, 2))(
    "get correct outcomes after their sessions are evicted, seed %i",
    async (seed, { task }) => {
      // The session table is large, and so are snapshots.
      const config = { snapshotEntries: 2000, snapshotChunkBytes: 1_000_000 }
      const report = await run(seed, { kinds: [Nemesis.crowd], faults: 2, config })
      RunCounts.record(task, report)
      isDecided(report)
      assert.isDefined(report.faults["crowd"])
    }
  )

  it("are deterministic for a given seed", async () => {
    const options = { outside: 1, pages: Seeds.amount(3, 3, 1), faults: Seeds.amount(2, 2, 1) }
    const [first, second] = [await run(5, options), await run(5, options)]

    assert.strictEqual(first.fingerprint, second.fingerprint)
    assert.deepStrictEqual(first.operations, second.operations)
  })

  it("stay isolated when two simulations start concurrently", async () => {
    const options = { clients: 0, outside: 0, pages: 1, faults: 1 }
    const [first, second] = await Promise.all([run(6, options), run(6, options)])

    assert.strictEqual(first.fingerprint, second.fingerprint)
    assert.strictEqual(first.verdict, "good")
  })
})
