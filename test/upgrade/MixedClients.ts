/**
 * A workload of concurrent clients of released and current versions, over TCP and HTTP, and checks of the final state.
 */
import { assert } from "@effect/vitest"
import { Context, Effect, Fiber, Layer } from "effect"
import { join } from "node:path"
import { isDeepStrictEqual } from "node:util"
import type { KvCluster } from "../fixtures/KvCluster.ts"
import { programOf } from "../fixtures/programs.ts"
import { bundleProgram } from "../released/bundleProgram.ts"
import { importProgram, type Release } from "../released/Release.ts"
import * as Current from "./Counts.ts"

const here = import.meta.dirname

/** The launch options, service and clients of the current version. */
export const current = { launch: { program: programOf("member") }, service: Current }

/** Loads the equivalent of `current` for a released version. */
export const load = async (release: Release): Promise<typeof current> => ({
  launch: { program: await bundleProgram(release, join(here, "Member.ts"), join(here, "Counts.ts")) },
  service: await importProgram<typeof Current>(release, join(here, "Counts.ts"))
})

export const transports = ["client", "clientHttp"] as const

/** A client and the outcomes of its commands. A command in neither list has an unknown outcome. */
interface Client {
  readonly name: string
  readonly acknowledged: Array<number>
  readonly rejected: Array<number>
}

/** Adds consecutive numbers, one command at a time. */
const work = Effect.fnUntraced(
  function*({ acknowledged, name, rejected }: Client, counts: typeof Current.Counts.Service) {
    for (let number = 0;; number++) {
      yield* Effect.match(counts.Add({ client: name, number }), {
        onSuccess: () => void acknowledged.push(number),
        onFailure: ({ _tag }) => void (_tag === "Unknown" || rejected.push(number))
      })
      yield* Effect.sleep(25)
    }
  }
)

/** Starts the clients of these versions. They run until `stopClients`. */
export const start = Effect.fnUntraced(function*(
  cluster: KvCluster,
  versions: Readonly<Record<string, typeof Current>>
) {
  const running = yield* Effect.forEach(
    Object.entries(versions),
    ([version, { clients, Counts }]) =>
      Effect.forEach(transports, (transport) =>
        Effect.gen(function*() {
          const client: Client = { name: `${transport} of ${version}`, acknowledged: [], rejected: [] }
          const context = yield* Layer.build(clients[transport]([Counts], cluster.nodes))
          return { client, fiber: yield* Effect.forkChild(work(client, Context.get(context, Counts))) }
        }))
  )
  const all = running.flat()
  return { clients: all.map(({ client }) => client), stopClients: Fiber.interruptAll(all.map(({ fiber }) => fiber)) }
})

/** Waits until each client has ten more acknowledged commands. */
export const progress = Effect.fnUntraced(function*(cluster: KvCluster, clients: ReadonlyArray<Client>) {
  const goals = clients.map((client) => ({ client, goal: client.acknowledged.length + 10 }))
  const late = () => goals.flatMap(({ client, goal }) => client.acknowledged.length < goal ? [client.name] : [])
  yield* cluster.eventually("no client is late", late, { until: (names) => names.length === 0, every: 10 })
})

const stateOf = (node: KvCluster["nodes"][number]) =>
  Effect.flatMap(Current.Counts, (counts) => counts.All({}, { consistency: "stale" })).pipe(
    Effect.provide(Current.clients.clientHttp([Current.Counts], [node]))
  )

/** Waits for the members' states to converge, since the last commands may be in flight, and returns the state. */
export const convergedState = Effect.fnUntraced(function*(cluster: KvCluster) {
  const statesOf = Effect.forEach(cluster.nodes, stateOf)
  const differ = ([state, ...others]: ReadonlyArray<typeof Current.State.Type>) =>
    others.some((other) => !isDeepStrictEqual(other, state))
  const [state = {}, ...others] = yield* Effect.repeat(Effect.delay(statesOf, 100), { while: differ, times: 100 })
  for (const other of others) assert.deepStrictEqual(other, state)
  return state
})

/** Asserts that the state matches the outcome that each client received. */
export const assertConsistent = (clients: ReadonlyArray<Client>, state: typeof Current.State.Type): void => {
  for (const { acknowledged, name, rejected } of clients) {
    const applied = state[name] ?? []
    assert.deepStrictEqual([...new Set(applied)], applied, `${name}: applied more than once`)
    assert.deepStrictEqual(
      acknowledged.filter((each) => !applied.includes(each)),
      [],
      `${name}: acknowledged but missing`
    )
    assert.deepStrictEqual(rejected.filter((each) => applied.includes(each)), [], `${name}: rejected but applied`)
  }
}
