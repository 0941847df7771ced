/**
 * Callers in the process of every member write and read while each member in turn gets the leadership and is killed. A
 * follower may reply before the leader knows of the commit, so each write is followed by a read on another member.
 */
import * as History from "@effect-raft/testing/History"
import * as Linearizability from "@effect-raft/testing/Linearizability"
import * as Models from "@effect-raft/testing/Models"
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Schema } from "effect"
import { isComplete } from "../fixtures/completeRun.ts"
import { KvCluster, type NoResponse, type Rejected } from "../fixtures/KvCluster.ts"
import * as Leadership from "../fixtures/Leadership.ts"
import * as Seeds from "../fixtures/Seeds.ts"
import { latest, versions } from "../released/Release.ts"
import * as Mixed from "./MixedClients.ts"

type Action = Models.KeyValueAction<number>
type Result = Models.RegisterResult<number>

/** A result, or the tag of an error. */
const Response = Schema.fromJsonString(Schema.Union([Schema.Boolean, Schema.Int, Schema.String]))

const classify = History.classify<Result, NoResponse | Rejected | string, Result>({
  result: (result) => result,
  didNotHappen: (error) => error === "NotLeader" || error === "Busy"
})

const perform = Effect.fnUntraced(function*(cluster: KvCluster, id: string, action: Action) {
  const path = action._tag === "Write" ? `add/${action.key}/${action.value}` : `last/${action.key}`
  const { body } = yield* cluster.request(cluster.nodeOf(id).http, `/call/${path}`)
  const response = yield* Effect.orDie(Schema.decodeEffect(Response)(body))
  return typeof response === "string" ? yield* Effect.fail(response) : response
})

/** Starts two callers on each member. `progress` waits for ten more writes and reads of each serving member. */
const startCallers = Effect.fnUntraced(function*(cluster: KvCluster, serving: ReadonlySet<string>) {
  const history = yield* History.make<Action, Result>()
  const ids = cluster.nodes.map(({ id }) => id)
  const served = new Map(ids.map((id) => [id, 0]))
  let writes = 0
  const iteration = Effect.fnUntraced(function*(name: string, id: string) {
    const record = (on: string, action: Action) => history.record(name, action, perform(cluster, on, action), classify)
    // An unknown outcome multiplies the checker's work, so a member that is down gets no calls.
    if (!serving.has(id)) return
    const others = [...serving].filter((each) => each !== id)
    const value = ++writes
    const key = `key-${Math.floor(value / 30)}`
    yield* record(id, { _tag: "Write", key, value })
    yield* record(others[value % others.length] ?? id, { _tag: "Read", key })
    served.set(id, (served.get(id) ?? 0) + 1)
  })
  const fibers = yield* Effect.forEach(
    [...ids, ...ids],
    (id, at) => Effect.forkChild(Effect.forever(Effect.delay(Effect.ignore(iteration(`caller ${at}`, id)), 20)))
  )
  const progress = Effect.suspend(() => {
    const before = new Map(served)
    const hasProgress = () => cluster.running.every(({ id }) => (served.get(id) ?? 0) >= (before.get(id) ?? 0) + 10)
    return cluster.eventually("every running member serves its callers", hasProgress, { every: 10 })
  })
  return { progress, stop: Effect.andThen(Fiber.interruptAll(fibers), history.operations) }
})

const transfer = (cluster: KvCluster, to: string) =>
  cluster.eventually(
    `${to} leads`,
    Effect.flatMap(
      cluster.leader,
      ({ http }) => Effect.andThen(cluster.request(http, `/transfer/${to}`), cluster.leader)
    ),
    { until: ({ id }) => id === to }
  )

const clusters = [
  { name: `beside a member of ${versions[latest]}`, older: ["n3"] },
  ...isComplete || Seeds.isGiven ? [{ name: "of one version", older: [] }] : []
]

it.live.each(clusters)(
  "callers on all members $name stay linearizable under kills and transfers",
  ({ older }) =>
    Effect.gen(function*() {
      const released = yield* Effect.promise(() => Mixed.load(latest))
      const cluster = yield* KvCluster.three({ name: "counts" })
      const start = (id: string) => cluster.start(id, (older.includes(id) ? released : Mixed.current).launch)
      const ids = cluster.nodes.map(({ id }) => id)
      yield* Effect.forEach(ids, start)
      for (const id of ids) yield* Leadership.caughtUp(cluster, id)
      const serving = new Set(ids)
      const { progress, stop } = yield* startCallers(cluster, serving)

      for (const id of Array.from({ length: Seeds.amount(2, 7, 1) }, () => ids).flat()) {
        yield* Effect.andThen(transfer(cluster, id), progress)
        yield* cluster.stop(id, "SIGKILL")
        serving.delete(id)
        yield* progress
        yield* Effect.andThen(start(id), Leadership.caughtUp(cluster, id))
        serving.add(id)
      }

      const verdict = Linearizability.check(yield* stop, Models.keyValue(0))
      assert.strictEqual(verdict._tag, "Linearizable", verdict._tag === "NotLinearizable" ? verdict.picture : "")
    }).pipe(Effect.scoped)
)
