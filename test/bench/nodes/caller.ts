/**
 * The load generator for Effect Cluster: sends entity requests or runs workflows.
 *
 *     node caller.ts <port,port,port> [url of PostgreSQL]
 */
import { Clock, Effect, Schedule } from "effect"
import * as BurstRunner from "./BurstRunner.ts"
import { Account, Order } from "./ClusterWorkload.ts"
import * as Sharded from "./sharded.ts"

const [ports = "", url] = process.argv.slice(2)

/** Long enough for the runners to balance their shards after startup. */
const settling = "8 seconds"

const program = Effect.gen(function*() {
  const account = yield* Account.client
  const run = yield* Clock.currentTimeMillis
  let calls = 0
  const deposit = Effect.suspend(() => {
    calls++
    return account(`account ${calls % 200}`).Deposit({ id: `${run}-${calls}`, amount: 1 })
  })
  const order = Effect.suspend(() => Order.execute({ id: `${run}-${calls++}` }))

  // The runners may not have started yet.
  yield* Effect.retry(Effect.sandbox(deposit), Schedule.spaced("500 millis"))
  yield* Effect.sleep(settling)
  yield* BurstRunner.signalReady
  yield* BurstRunner.serve({ request: deposit, workflow: order })
})

await Effect.runPromise(Effect.provide(program, Sharded.layerCaller(ports.split(",").map(Number), url)))
process.exit()
