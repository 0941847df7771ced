/**
 * Clients outside of the cluster. Each lives as long as the run, in a process of its own, and keeps what it has learnt
 * of the cluster while nodes and members change.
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

/** How many clients there are, by the way on which they reach the cluster. */
export interface Counts {
  readonly tcp: number
  readonly http: number
  readonly operators: number
}

/** How long a client may take to get an answer from a healthy cluster, in milliseconds. */
const patience = 15_000

/** How long the callers of a client wait, in milliseconds. */
const timeoutOf = (place: number): number => [5000, 1500, 600][place % 3] ?? 5000

/** Programs ask for several things at once. */
const callers = ["a", "b", "c"]

const overTcp = <Self>(
  service: Context.Key<Self, unknown>,
  { cluster, ids, network, releases }: SimulatedCluster<Self>,
  place: number
): Layer.Layer<Self, TransportError> => {
  const members = ids.map((id) => ({ id, address: id }))
  const options = { cluster, members, requestTimeout: timeoutOf(place) }
  const client = releases.ofClient(place).client?.(options) ?? Replicated.client([service], options)
  return Layer.provide(client, Layer.succeed(Transport, Transport.of({ join: network.join })))
}

/** Half of them know a single URL, behind which a proxy chooses a node. */
const overHttp = <Self>(
  service: Context.Key<Self, unknown>,
  { ids, releases }: SimulatedCluster<Self>,
  place: number
): Layer.Layer<Self> => {
  const urls = place % 4 < 2 ? ids.map((_, place) => urlOf(place)) : [urlOf(undefined)]
  const options = { urls, requestTimeout: timeoutOf(place) }
  return releases.ofClient(place).clientHttp?.(options) ?? Replicated.clientHttp([service], options)
}

/** Starts the clients. `once` sends one request, and says whether it was answered. */
export const start = Effect.fnUntraced(function*<Self, Service>(
  arena: SimulatedCluster<Self>,
  service: Context.Key<Self, Service>,
  { http, operators, tcp }: Counts,
  once: (name: string, service: Service) => Effect.Effect<boolean>
) {
  const run = { isOver: false }
  /** Asks until the run is over, or until the client needs the name of another cluster. */
  const live = Effect.fnUntraced(function*(name: string, client: Layer.Layer<Self, unknown>, isRight: () => boolean) {
    const own = Context.get(yield* Layer.build(client), service)
    const ask = (caller: string) =>
      Effect.tap(once(name + caller, own), (isAnswered) => Effect.sync(() => isAnswered && arena.answered.add(name)))
    const call = Effect.fnUntraced(function*(caller: string) {
      while (!run.isOver && isRight()) yield* ask(caller)
      while (isRight() && !(yield* ask(caller)));
    })
    yield* Effect.forEach(callers, call, { concurrency: "unbounded", discard: true })
  }, Effect.scoped)
  /** Starts a program again whenever the cluster has another name. */
  const named = <E, R>(program: (isRight: () => boolean) => Effect.Effect<void, E, R>) =>
    Effect.gen(function*() {
      for (let cluster = ""; cluster !== arena.cluster;) {
        cluster = arena.cluster
        yield* program(() => cluster === arena.cluster)
      }
    })
  for (let place = 0; place < tcp; place++) {
    const name = `outside ${place + 1}`
    yield* arena.join(name, named((isRight) => live(name, overTcp(service, arena, place), isRight)))
  }
  for (let place = 0; place < http; place++) {
    const name = `page ${place + 1}`
    yield* arena.join(name, live(name, overHttp(service, arena, place), () => true))
  }

  for (let place = 0; place < operators; place++) {
    const name = `operator ${place + 1}`
    yield* arena.join(name, named(() => OperatorWorkload.run(arena, name, () => run.isOver)))
  }

  /** Lets each client ask until it gets one more answer. Returns what went wrong, if anything. */
  const finish = Effect.gen(function*() {
    run.isOver = true
    const until = Effect.forEach(arena.clients, (name) =>
      Effect.map(
        Effect.timeoutOption(arena.ended(name), patience),
        Option.match({
          onNone: () => [`${name} has no answer from a healthy cluster`],
          onSome: (exit) => Exit.isFailure(exit) ? [`${name} has ended: ${exit.cause}`] : []
        })
      ), { concurrency: "unbounded" })
    const [fault] = (yield* until).flat()
    return fault
  })
  return { finish }
})
