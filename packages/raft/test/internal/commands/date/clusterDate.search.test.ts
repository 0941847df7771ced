/**
 * Searches for wrong dates. Clients use every node, while a minority of the clocks is wrong and jumps, and nodes are
 * killed, paused and partitioned. The simulation's own clock is the true date. Some runs also deploy and roll back a
 * `dueVersion` while a member is down.
 */
import { TestCluster } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Clock, Effect, Exit, Fiber, Random, Schema } from "effect"
import { Raft, Replicated } from "effect-raft"
import * as OldLevels from "../../../../../../test/fixtures/OldLevels.ts"
import * as Seeds from "../../../../../../test/fixtures/Seeds.ts"

/** How far the date may be from the true one, in milliseconds. */
const [maxEarly, maxLate] = [100, 1100]

const clockErrors = [300, 3000, 20_000, 3_600_000, 365 * 86_400_000] as const

/** `digest` covers the date of every command and expiry. `version` is that of the last call of `onDue`. */
const State = Schema.Struct({
  deadlines: Schema.Array(Schema.Finite),
  expired: Schema.Int,
  digest: Schema.Int,
  version: Schema.Int
})
const View = Schema.Struct({ ...State.fields, now: Schema.Finite })

class Offers extends Replicated.Service<Offers>()("test/Offers", {
  state: State,
  commands: { Add: Replicated.command({ payload: { until: Schema.Finite }, success: View }) },
  queries: { Get: Replicated.query({ success: View }) }
}) {}

type Cluster = TestCluster.ScenarioCluster<Offers, TestCluster.ScenarioHost<Offers>>

const get = Offers.use((offers) => offers.Get())
const sleepUpTo = (millis: number) => Effect.flatMap(Random.nextIntBetween(1, millis), Effect.sleep)
const mix = (digest: number, now: number) => (31 * digest + now) % 1_000_000_007

/** Collects the violations of one run. */
class Checker {
  readonly violations: Array<string> = []
  responses = 0
  replays = 0
  today = () => Number.POSITIVE_INFINITY
  /** What each command saw when it first ran, by index. */
  private readonly views = new Map<number, string>()

  expect(isRight: boolean, violation: string): void {
    if (!isRight) this.violations.push(`${new Date(this.today()).toISOString()}: ${violation}`)
  }

  /** A handler runs at no date that is yet to come, and sees no row that is due at its date. */
  private onCall(handler: string, { deadlines, now }: typeof View.Type): void {
    this.expect(now <= this.today() + maxEarly, `${handler} is ${now - this.today()} ms early`)
    this.expect(deadlines.every((until) => until > now), `${handler} sees an overdue row`)
  }

  /** The versions compute different digests, so members must run the same one at each entry. */
  private expiryOf(version: number) {
    return {
      due: ({ deadlines }: typeof State.Type) => Math.min(...deadlines),
      onDue: ({ deadlines, digest, expired }: typeof State.Type, now: number) => {
        const left = deadlines.filter((until) => until > now)
        const count = expired + deadlines.length - left.length
        const state = { deadlines: left, expired: count, digest: mix(digest, now + version), version }
        this.onCall("onDue", { ...state, now })
        return state
      }
    }
  }

  readonly layerOf = (dueVersion: number) =>
    Offers.toLayer(
      { deadlines: [], expired: 0, digest: 0, version: 0 },
      {
        Add: (state, { until }, { index }, now) => {
          const [view, first] = [`${now} ${state.digest}`, this.views.get(index)]
          if (first === undefined) this.views.set(index, view)
          else this.replays++
          this.expect((first ?? view) === view, `entry ${index} saw ${first}, and then ${view}`)
          this.onCall("Add", { ...state, now })
          const deadlines = until > now ? [...state.deadlines, until] : state.deadlines
          return [{ ...state, deadlines, digest: mix(state.digest, now) }, { ...state, now }]
        },
        Get: (state, _, __, now) => {
          this.onCall("Get", { ...state, now })
          return { ...state, now }
        }
      },
      { time: "date", dueVersion, ...this.expiryOf(dueVersion), ...dueVersion > 1 && { previousDue: this.expiryOf(1) } }
    )
}

/** Sends a command or a linearizable query. A response must be no more than `lateness` behind the request's date. */
const request = Effect.fnUntraced(function*(cluster: Cluster, id: string, checker: Checker, lateness: number) {
  const [sentAt, isRead] = [checker.today(), yield* Random.nextBoolean]
  const until = sentAt + (yield* Random.nextIntBetween(1, 8000))
  const exit = yield* Effect.exit(cluster.node(id).run(isRead ? get : Offers.use((offers) => offers.Add({ until }))))
  if (Exit.isFailure(exit)) return
  checker.responses++
  const late = sentAt - exit.value.now
  checker.expect(late <= lateness, `${isRead ? "Get" : "Add"} on ${id} is ${late} ms late`)
})

/** Makes one clock wrong for a while. The next clock goes wrong at the moment when this one is corrected. */
const clockFault = Effect.fnUntraced(function*(cluster: Cluster, ids: ReadonlyArray<string>, mayLag: boolean) {
  const node = cluster.node(yield* Random.choice(ids))
  const error = (yield* Random.choice(clockErrors)) * (mayLag && (yield* Random.nextBoolean) ? -1 : 1)
  yield* Effect.acquireUseRelease(node.shiftClock(error), () => sleepUpTo(8000), () => node.shiftClock(-error))
})

/** Disturbs one node, or any number of them. */
const nodeFault = Effect.fnUntraced(function*(cluster: Cluster, ids: ReadonlyArray<string>) {
  const count = (yield* Random.nextBoolean) ? 1 : yield* Random.nextIntBetween(1, ids.length)
  const victims = (yield* Random.shuffle(ids)).slice(0, count)
  const kind = yield* Random.choice(["kill", "stop", "pause", "isolate"] as const)
  for (const id of victims) yield* cluster.node(id)[kind]
  yield* sleepUpTo(12_000)
  yield* cluster.heal
  for (const id of victims) yield* Effect.all([cluster.resume(id), cluster.start(id), sleepUpTo(1500)])
})

/** Waits until a node has let a new row expire, and returns the version of `onDue` that has run. */
const runningVersion = (cluster: Cluster, id: string) =>
  cluster.node(id).run(Effect.gen(function*() {
    const until = (yield* get).now + 1000
    yield* Offers.use((offers) => offers.Add({ until }))
    return (yield* Effect.repeat(Effect.delay(get, 500), { until: ({ now }) => now > until })).version
  })).pipe(Effect.retry({ times: 4 }), Effect.timeout("1 minute"))

/**
 * Deploys version 2 and rolls it back, one serving node at a time, with faults between the steps. One member is down
 * from a random step on, and finally returns with either version.
 */
const deployAndRollBack = Effect.fnUntraced(function*(cluster: Cluster, versions: Map<string, number>) {
  const ids = [...versions.keys()]
  const [absent, lostAt] = [yield* Random.choice(ids), yield* Random.nextIntBetween(0, ids.length)]
  let [up, step] = [ids, 0]
  for (const version of [2, 1]) {
    for (const id of yield* Random.shuffle(ids)) {
      if (step++ === lostAt) {
        yield* cluster.node(absent).kill
        up = ids.filter((each) => each !== absent)
      }
      if (!up.includes(id)) continue
      yield* nodeFault(cluster, up)
      versions.set(id, version)
      yield* Effect.andThen(cluster.node(id).stop, cluster.start(id))
      const running = yield* runningVersion(cluster, id)
      if (version === 1) assert.strictEqual(running, 1, `after the rollback of ${id}`)
    }
    // A leader that has met the absent member keeps that member's version, until it restarts.
    for (const id of up) yield* Effect.andThen(cluster.node(id).kill, cluster.start(id))
    for (const id of up) assert.strictEqual(yield* runningVersion(cluster, id), version, `on ${id}`)
  }
  versions.set(absent, yield* Random.nextIntBetween(1, 2))
  yield* cluster.start(absent)
  assert.strictEqual(yield* runningVersion(cluster, absent), 1)
})

const run = (seed: number, hasDeploys: boolean) => {
  const ids = Array.from({ length: seed % 3 === 0 ? 5 : 3 }, (_, index) => `n${index + 1}`)
  // While a member is down, a slow clock can keep the date from making up for an outage. A fast clock cannot.
  const mayLag = seed % 2 === 0
  const checker = new Checker()
  const versions = new Map(ids.map((id) => [id, 1]))
  const config = { electionTimeout: 500, heartbeatInterval: 150, snapshotEntries: 60, entriesKept: 10 }
  return TestCluster.scenario(
    // The checker watches the handlers, so no trial may run them.
    OldLevels.nodesAt(4, (node: Raft.Options) => checker.layerOf(versions.get(node.id)!)(node)),
    Effect.fnUntraced(function*(cluster) {
      const clock = yield* Clock.Clock
      checker.today = () => clock.currentTimeMillisUnsafe()
      yield* cluster.network.change({ delay: [1, 10] })
      yield* cluster.leader.run(Effect.andThen(Raft.ready, get))
      const clients = ids.map((id) =>
        Effect.andThen(request(cluster, id, checker, mayLag ? Infinity : maxLate), sleepUpTo(800))
      )
      const clocks = Array.from({ length: (ids.length - 1) / 2 }, () => clockFault(cluster, ids, mayLag))
      const fibers = yield* Effect.forEach([...clients, ...clocks], (each) => Effect.forkChild(Effect.forever(each)))
      if (hasDeploys) yield* deployAndRollBack(cluster, versions)
      else for (let count = 0; count < 8; count++) yield* Effect.andThen(sleepUpTo(3000), nodeFault(cluster, ids))
      yield* Fiber.interruptAll(fibers)
      yield* Effect.sleep("25 seconds")

      assert.deepStrictEqual(checker.violations.slice(0, 3), [])
      const { digest, expired } = yield* cluster.leader.run(get)
      for (const id of ids) {
        const { now, ...state } = yield* cluster.node(id).run(get)
        assert.closeTo(now, checker.today(), maxEarly)
        assert.deepStrictEqual(state, { deadlines: [], digest, expired, version: 1 })
        assert.deepStrictEqual((yield* cluster.node(id).run(Raft.Raft.use((raft) => raft.status))).alarms ?? [], [])
      }
      assert.isAbove(Math.min(expired, checker.responses, checker.replays), 10)
    }),
    { seed, config, nodes: ids.length, startDate: "2027-01-01" }
  )
}

// Seed 4 has slow clocks. In seed 9, one clock is corrected and another goes wrong during a disputed vote.
it.effect.each(Seeds.keeping([4, 9], Seeds.several(20, 100, 0)))(
  "a minority of wrong clocks moves no date, under faults: seed %d",
  (seed) => run(seed, false)
)

it.effect.each(Seeds.several(10, 100))(
  "members agree and serve after a dueVersion is deployed and rolled back with a member down: seed %d",
  (seed) => run(seed, true)
)
