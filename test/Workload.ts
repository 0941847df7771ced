/**
 * A client workload for a cluster of processes, and consistency checks of its history.
 *
 * Each client writes its own keys once each, and also writes and reads keys that all clients share. Writes go to the
 * leader, reads to any node. Clients see only HTTP responses.
 */
import * as History from "@effect-raft/testing/History"
import * as Linearizability from "@effect-raft/testing/Linearizability"
import * as Models from "@effect-raft/testing/Models"
import { assert } from "@effect/vitest"
import { Effect, Fiber, Schema } from "effect"
import { type KvCluster, type NoResponse, Rejected } from "./KvCluster.ts"

type Action = Models.KeyValueAction<string>
type Result = Models.RegisterResult<string>

/** State shared by all clients, including the last known leader. */
export interface Clients {
  readonly cluster: KvCluster
  readonly history: History.Recorder<Action, Result>
  leader: string
  /** The acknowledged keys and their values. Each key is written once. */
  readonly acknowledged: Map<string, string>
}

const Found = Schema.fromJsonString(Schema.Struct({ value: Schema.String }))
const Listed = Schema.fromJsonString(Schema.Struct({ entries: Schema.Record(Schema.String, Schema.String) }))

/**
 * The delay after each iteration and each failed request, in milliseconds. Without it, six clients saturate a machine.
 */
const delay = 25

/** After a failed request, switches to the hinted leader or else to the next node. */
const failOver = (clients: Clients) => (error: Rejected | NoResponse) =>
  Effect.suspend(() => {
    const { leader, cluster } = clients
    const index = cluster.nodes.findIndex((each) => each.http === leader)
    const next = cluster.nodes[(index + 1) % cluster.nodes.length]?.http ?? leader
    clients.leader = error instanceof Rejected && error.leader !== null ? error.leader.http : next
    return Effect.andThen(Effect.sleep(delay), Effect.fail(error))
  })

const classify = History.classify<string | true, Rejected | NoResponse, Result>({
  result: (value) => value,
  didNotHappen: (error) => error instanceof Rejected
})

const write = (clients: Clients, key: string, value: string) =>
  Effect.suspend(() => clients.cluster.request(clients.leader, `/kv/${key}`, { method: "PUT", body: value })).pipe(
    Effect.as(true as const),
    Effect.catch(failOver(clients))
  )

const consistencies = ["linearizable", "lease"] as const

/** Reads from any running node, alternating between linearizable and lease reads. */
const read = (clients: Clients, key: string, iteration: number) =>
  Effect.suspend(() => {
    const { running } = clients.cluster
    const http = running[iteration % Math.max(1, running.length)]?.http ?? clients.leader
    return clients.cluster.request(http, `/kv/${key}?consistency=${consistencies[iteration % 2]}`)
  }).pipe(
    Effect.flatMap(({ body, status }) =>
      status === 404 ? Effect.succeed("") : Effect.orDie(Effect.map(Schema.decodeEffect(Found)(body), (it) => it.value))
    )
  )

/** Runs one client: writes its own keys, and writes and reads shared keys. */
const client = Effect.fnUntraced(function*(clients: Clients, name: string) {
  for (let iteration = 0;; iteration++) {
    const ownKey = `own-${name}-${iteration}`
    const acknowledged = yield* Effect.option(write(clients, ownKey, `${iteration}`))
    if (acknowledged._tag === "Some") clients.acknowledged.set(ownKey, `${iteration}`)
    const key = `shared-${iteration % 5}`
    const value = `${name}-${iteration}`
    const writeAction: Action = { _tag: "Write", key, value }
    yield* Effect.ignore(clients.history.record(name, writeAction, write(clients, key, value), classify))
    const readAction: Action = { _tag: "Read", key: `shared-${(iteration + 2) % 5}` }
    yield* Effect.ignore(clients.history.record(name, readAction, read(clients, readAction.key, iteration), classify))
    yield* Effect.sleep(delay)
  }
})

/** Waits until `count` more writes are acknowledged. */
export const progress = Effect.fnUntraced(function*({ acknowledged, cluster }: Clients, count: number) {
  const goal = acknowledged.size + count
  for (let iteration = 0; acknowledged.size < goal; iteration++) {
    if (iteration > 12_000) {
      return yield* Effect.die(new Error(`no progress in two minutes\n${cluster.stderr.join("")}`))
    }
    yield* Effect.sleep(10)
  }
})

/** Returns the acknowledged writes that the leader does not have. */
export const missing = Effect.fnUntraced(function*({ cluster, acknowledged }: Clients) {
  const { http } = yield* cluster.leader
  const { body } = yield* Effect.retry(cluster.request(http, "/kv?prefix=own-"), { times: 20 })
  const { entries } = yield* Schema.decodeEffect(Listed)(body)
  return [...acknowledged].filter(([key, value]) => entries[key] !== value)
})

/** Starts the clients. They run until `stopClients`. */
export const start = Effect.fnUntraced(function*(cluster: KvCluster, names: ReadonlyArray<string>) {
  const { http } = yield* cluster.leader
  const history = yield* History.make<Action, Result>()
  const clients: Clients = { cluster, history, leader: http, acknowledged: new Map() }
  const running = yield* Effect.forEach(names, (name) => Effect.forkChild(client(clients, name)))
  return { clients, stopClients: Fiber.interruptAll(running) }
})

/** Asserts that no acknowledged write is missing and that the history is linearizable. */
export const assertConsistent = Effect.fnUntraced(function*(clients: Clients) {
  assert.deepStrictEqual(yield* missing(clients), [])
  const verdict = Linearizability.check(yield* clients.history.operations, Models.keyValue<string>(""))
  assert.strictEqual(verdict._tag, "Linearizable", verdict._tag === "NotLinearizable" ? verdict.picture : "")
})
