/** Uses the features of SQL and the stores that rely on a private detail. See `changeProbe.ts`. */
import { RaftNode } from "@effect-raft/node"
import * as Sql from "@effect-raft/sql"
import * as Kysely from "@effect-raft/sql/Kysely"
import * as SqlQueue from "@effect-raft/sql/SqlQueue"
import * as Stores from "@effect-raft/stores"
import { RunningClock } from "@effect-raft/testing"
import { Clock, Duration, Effect, Layer, Logger, Schema } from "effect"
import { KeyValueStore, PersistedQueue, Persistence } from "effect/persistence"
import { SqlClient } from "effect/sql"
import { TestClock } from "effect/testing"

const database = RaftNode.layerMemory([Sql.service()])
const stores = Layer.provideMerge(Stores.layerStores(), RaftNode.layerMemory(Stores.services))

const features = {
  cache: Effect.gen(function*() {
    const entries = yield* (yield* Persistence.BackingPersistence).make("cache")
    const isFoundAfter = (delay: Duration.Input) =>
      Effect.map(Effect.delay(entries.get("key"), delay), (found) => found !== undefined)
    yield* entries.set("key", { _tag: "Success" }, Duration.minutes(1))
    return [
      yield* isFoundAfter("50 seconds"),
      yield* isFoundAfter("20 seconds"),
      yield* (yield* KeyValueStore.KeyValueStore).size
    ]
  }).pipe(Effect.scoped, Effect.provide(Layer.provideMerge(Persistence.layerBackingKvs, stores))),

  queue: Effect.gen(function*() {
    const [jobs, start] = [
      yield* PersistedQueue.make({ name: "jobs", schema: Schema.Int }),
      yield* Clock.currentTimeMillis
    ]
    yield* jobs.offer(1, { delay: "1 minute" })
    return yield* jobs.take(() =>
      Effect.map(Clock.currentTimeMillis, (now) => `${Math.round((now - start) / 60_000)} min`)
    )
  }).pipe(Effect.provide(Layer.provide(SqlQueue.layer(), database))),

  transaction: Effect.gen(function*() {
    const db = yield* Kysely.make()
    return yield* Effect.promise(() => db.transaction().execute(async () => "committed"))
  }).pipe(Effect.scoped, Effect.provide(database)),

  database: Effect.provide(Effect.flatMap(SqlClient.SqlClient, (sql) => sql`SELECT 1`.values), database)
}

export const print = async (feature: keyof typeof features): Promise<void> => {
  const warnings: Array<string> = []
  const logger = Logger.make(({ logLevel, message }) => logLevel === "Warn" && warnings.push(String(message)))
  const used: Effect.Effect<unknown, unknown> = features[feature]
  const outcome = await used.pipe(
    Effect.map((result) => ({ result })),
    Effect.catchDefect((defect) => Effect.succeed({ refusal: String(defect) })),
    Effect.provide(Layer.merge(Layer.provideMerge(RunningClock.layer, TestClock.layer()), Logger.layer([logger]))),
    Effect.runPromise
  )
  console.log(JSON.stringify({ ...outcome, warnings }))
}
