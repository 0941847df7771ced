/**
 * Agents in one process. Each has its own `Replicated.client` and transport, watches one row, and holds a lease.
 *
 *     node fleetAgents.ts <port,port,port> <first agent> <agents>
 *
 * See `Fleet.ts` for the requests.
 */
import { TcpTransport } from "@effect-raft/transport"
import { Console, Deferred, Effect, FiberSet, Layer, Random, Redacted, References, Schedule, Stream } from "effect"
import { Leases, Replicated } from "effect-raft"
import { randomBytes } from "node:crypto"
import { createInterface } from "node:readline"
import { Agents, clientSecret } from "./Agents.ts"
import * as BurstRunner from "./BurstRunner.ts"
import * as Member from "./member.ts"

const [ports = "", first = "", count = ""] = process.argv.slice(2)

const { members } = Member.addresses({ id: "", ports: ports.split(",").map(Number) })
const names = Array.from({ length: Number(count) }, (_, index) => `a${Number(first) + index}`)

const client = Layer.fresh(
  Layer.provide(
    Replicated.client([Agents], { members, cluster: Member.cluster }),
    TcpTransport.layerClient({ clientSecret: Redacted.make(clientSecret) })
  )
)

const retry = Effect.retry(Schedule.jittered(Schedule.spaced(500)))

const leases = { held: 0, ended: 0 }

/** The writes that wait for their agent's watch, by their value. */
const awaited = new Map<string, Deferred.Deferred<void>>()

/** Returns once the agent has its row's value. */
const watch = Effect.fnUntraced(function*(agent: string) {
  const started = yield* Deferred.make<void>()
  yield* Replicated.watch(Agents, "Assigned", { agent }).pipe(
    Stream.runForEach((value) => Deferred.succeed(awaited.get(value) ?? started, undefined)),
    retry,
    Effect.forkScoped
  )
  yield* Deferred.await(started)
})

/** Keeps a lease, and takes a new lease if it ends. */
const hold = (agent: string, onRenewal: Effect.Effect<unknown>) =>
  Effect.forever(Effect.gen(function*() {
    const lease = yield* retry((yield* Agents).Join({ agent }))
    const work = Effect.acquireUseRelease(
      Effect.sync(() => leases.held++),
      () => Effect.andThen(onRenewal, Effect.never),
      () => Effect.sync(() => leases.held--)
    )
    yield* Leases.hold(Agents, "alive", lease, work).pipe(
      Effect.retry({ while: (error) => error._tag === "Lost" && !error.hasEnded }),
      Effect.catchTag("Lost", () => Effect.sync(() => leases.ended++))
    )
  }))

const join = Effect.fnUntraced(function*(agent: string, holders: FiberSet.FiberSet) {
  const [context, served] = [yield* Layer.build(client), yield* Deferred.make<void>()]
  yield* Effect.provide(watch(agent), context)
  yield* FiberSet.run(holders, Effect.provide(hold(agent, Deferred.succeed(served, undefined)), context))
  yield* Deferred.await(served)
})

/** Returns the microseconds from each write until its agent's watch has the value. */
const write = Effect.fnUntraced(function*(writer: Agents["Service"], count: number, interval: number) {
  const delays: Array<number> = []
  const begin = performance.now()
  while (delays.length < count) {
    const agent = yield* Random.choice(names)
    const value = randomBytes(8).toString("hex")
    const arrived = yield* Deferred.make<void>()
    awaited.set(value, arrived)
    const start = performance.now()
    yield* retry(writer.Assign({ agent, value }))
    yield* Deferred.await(arrived)
    delays.push(Math.round(1000 * (performance.now() - start)))
    awaited.delete(value)
    const pause = begin + delays.length * interval - performance.now()
    if (pause > 0) yield* Effect.sleep(pause)
  }
  return delays
})

const program = Effect.gen(function*() {
  const writer = yield* Effect.provide(Agents, yield* Layer.build(client))
  const holders = yield* FiberSet.make()
  const respond = Effect.fnUntraced(function*([request, count, interval]: ReadonlyArray<string>) {
    if (request === "write") return { delays: yield* write(writer, Number(count), Number(interval)) }
    if (request === "expired") return { expired: yield* retry(writer.Expired()) }
    if (request === "join") {
      yield* Effect.forEach(names, (agent) => join(agent, holders), { concurrency: "unbounded", discard: true })
    } else if (request === "release") {
      yield* FiberSet.clear(holders)
      yield* retry(writer.Revoke({ agents: names }))
    } else if (request !== "status") return yield* Effect.die(new Error(`unknown request ${request}`))
    return {}
  })
  yield* retry(writer.Expired())
  yield* BurstRunner.signalReady
  yield* Stream.runForEach(
    Stream.orDie(Stream.fromAsyncIterable(createInterface({ input: process.stdin }), (error) => error)),
    (line) =>
      Effect.flatMap(respond(line.split(" ")), (response) => Console.log(JSON.stringify({ ...response, ...leases })))
  )
})

await Effect.runPromise(Effect.provideService(Effect.scoped(program), References.MinimumLogLevel, "Error"))
