/**
 * Remote clients of a simulated cluster. Each runs in its own process for the whole run, and keeps its member cache
 * while nodes and members change.
 */
import * as Replicated from "effect-raft/Replicated"
import { Transport, type TransportError } from "effect-raft/Transport"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as OperatorWorkload from "./operatorWorkload.ts"
import type { SimulatedCluster } from "./simulatedCluster.ts"
import { urlOf } from "./simulatedHttp.ts"

/** The number of remote clients of each kind. */
export interface Counts {
  readonly tcp: number
  readonly http: number
  readonly operators: number
}

/** The time limit for a response from a healthy cluster, in milliseconds. */
const responseTimeout = 15_000

/** Returns a client's request timeout, in milliseconds. */
const timeoutOf = (index: number): number => [5000, 1500, 600][index % 3] ?? 5000

/** The concurrent callers of each client. */
const callers = ["a", "b", "c"]

const overTcp = <Self>(
  service: Context.Key<Self, unknown>,
  { cluster, ids, network, releases }: SimulatedCluster<Self>,
  index: number
): Layer.Layer<Self, TransportError> => {
  const members = ids.map((id) => ({ id, address: id }))
  const options = { cluster, members, requestTimeout: timeoutOf(index) }
  const client = releases.ofClient(index).client?.(options) ?? Replicated.client([service], options)
  return Layer.provide(client, Layer.succeed(Transport, Transport.of({ join: network.join })))
}

/** Creates an HTTP client. Half of the clients have a single URL, behind which a proxy picks a node. */
const overHttp = <Self>(
  service: Context.Key<Self, unknown>,
  { ids, releases }: SimulatedCluster<Self>,
  index: number
): Layer.Layer<Self> => {
  const urls = index % 4 < 2 ? ids.map((_, index) => urlOf(index)) : [urlOf(undefined)]
  const options = { urls, requestTimeout: timeoutOf(index) }
  return releases.ofClient(index).clientHttp?.(options) ?? Replicated.clientHttp([service], options)
}

/** Starts the clients. `sendOne` sends a request and returns whether it succeeded. */
export const start = Effect.fnUntraced(function*<Self, Service>(
  simulated: SimulatedCluster<Self>,
  service: Context.Key<Self, Service>,
  { http, operators, tcp }: Counts,
  sendOne: (name: string, service: Service) => Effect.Effect<boolean>
) {
  const run = { isDone: false }
  /** Sends requests until the run ends or the cluster name changes. */
  const runClient = Effect.fnUntraced(
    function*(name: string, client: Layer.Layer<Self, unknown>, isCurrent: () => boolean) {
      const own = Context.get(yield* Layer.build(client), service)
      const send = (caller: string) =>
        Effect.tap(
          sendOne(name + caller, own),
          (hasSucceeded) => Effect.sync(() => hasSucceeded && simulated.answered.add(name))
        )
      const call = Effect.fnUntraced(function*(caller: string) {
        while (!run.isDone && isCurrent()) yield* send(caller)
        while (isCurrent() && !(yield* send(caller)));
      })
      yield* Effect.forEach(callers, call, { concurrency: "unbounded", discard: true })
    },
    Effect.scoped
  )
  /** Restarts a client whenever the cluster name changes. */
  const perClusterName = <E, R>(program: (isCurrent: () => boolean) => Effect.Effect<void, E, R>) =>
    Effect.gen(function*() {
      for (let cluster = ""; cluster !== simulated.cluster;) {
        cluster = simulated.cluster
        yield* program(() => cluster === simulated.cluster)
      }
    })
  for (let index = 0; index < tcp; index++) {
    const name = `outside ${index + 1}`
    yield* simulated.join(
      name,
      perClusterName((isCurrent) => runClient(name, overTcp(service, simulated, index), isCurrent))
    )
  }
  for (let index = 0; index < http; index++) {
    const name = `page ${index + 1}`
    yield* simulated.join(name, runClient(name, overHttp(service, simulated, index), () => true))
  }

  for (let index = 0; index < operators; index++) {
    const name = `operator ${index + 1}`
    yield* simulated.join(name, perClusterName(() => OperatorWorkload.run(simulated, name, () => run.isDone)))
  }

  /** Lets each client run until one more request succeeds. Returns the failure, if any. */
  const finish = Effect.gen(function*() {
    run.isDone = true
    const until = Effect.forEach(simulated.clients, (name) =>
      Effect.map(
        Effect.timeoutOption(simulated.ended(name), responseTimeout),
        Option.match({
          onNone: () => [`${name} got no response from a healthy cluster`],
          onSome: (exit) => Exit.isFailure(exit) ? [`${name} failed: ${exit.cause}`] : []
        })
      ), { concurrency: "unbounded" })
    const [failure] = (yield* until).flat()
    return failure
  })
  return { finish }
})
