/**
 * An HTTP application on one member, with an ORM, a typed service, locks and jobs. It runs on 0.5.0 and later, and
 * retries no request. Its argument is its `Settings`.
 */
import * as Sql from "@effect-raft/sql"
import * as Kysely from "@effect-raft/sql/Kysely"
import { FileStorage } from "@effect-raft/storage"
import * as Stores from "@effect-raft/stores"
import { TcpTransport } from "@effect-raft/transport"
import * as NodeHttpServer from "@effect/platform-node/NodeHttpServer"
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Cause, Effect, Layer, Random, Schedule, Schema } from "effect"
import { Locks, Logging, Raft, RaftConfig, Replicated } from "effect-raft"
import { HttpRouter, HttpServerResponse } from "effect/http"
import { PersistedQueue } from "effect/persistence"
import { createServer } from "node:http"
import { join } from "node:path"

export interface Settings {
  readonly id: string
  readonly listen: string
  readonly port: number
  readonly directory: string
  /** The number of rows in `products`. */
  readonly products: number
  /** Whether the command `Charge` is at version 2, which charges 105 instead of 100. */
  readonly isEdited: boolean
  readonly config: { readonly requestTimeout?: number }
}

interface Tables {
  products: { id: number; sold: number }
  orders: { key: string; product: number }
  mails: { job: string; key: string }
}

const { config, directory, id, isEdited, listen, port, products }: Settings = JSON.parse(process.argv[2]!)

const Charges = Schema.Array(Schema.Struct({ key: Schema.String, cents: Schema.Int }))

class Billing extends Replicated.Service<Billing>()("shop/Billing", {
  state: Charges,
  commands: {
    Charge: Replicated.command({ payload: { key: Schema.String }, success: Schema.Int, ...isEdited && { version: 2 } })
  },
  queries: { All: Replicated.query({ success: Charges }) }
}) {}

const charge = (cents: number) => (all: typeof Charges.Type, { key }: { readonly key: string }) =>
  [[...all, { key, cents }], cents] as const

const billing = isEdited
  ? Billing.toLayer([], { Charge: charge(105), All: (all) => all }, { previous: { Charge: charge(100) } })
  : Billing.toLayer([], { Charge: charge(100), All: (all) => all })

const services = [Sql.service({ file: join(directory, "app.db") }), billing, Locks.layer, ...Stores.services] as const

const node = PersistedQueue.layer.pipe(
  Layer.provideMerge(Stores.layerStores()),
  Layer.provideMerge(Replicated.node(services, { id, cluster: "shop", endsProcess: true })),
  Layer.provide([FileStorage.layer({ directory: join(directory, "raft") }), TcpTransport.layer({ listen })]),
  Layer.provide(RaftConfig.layer(config))
)

const makeHandlers = Effect.gen(function*() {
  const [db, charges] = [yield* Kysely.make<Tables>(), yield* Billing]
  const mails = yield* PersistedQueue.make({ name: "mails", schema: Schema.String })
  const withProduct = <A>(use: (product: number) => Promise<A>) =>
    Effect.flatMap(Random.nextIntBetween(1, products), (product) => Effect.promise(() => use(product)))
  const insert = (key: string) =>
    Effect.asVoid(withProduct((product) => db.insertInto("orders").values({ key, product }).execute()))
  const keysOf = (table: "orders" | "mails") => Effect.promise(() => db.selectFrom(table).select("key").execute())

  // A job runs at least once, so its ID is the idempotency key.
  const work = mails.take((key, { id: job }) =>
    Effect.tryPromise(() => db.insertInto("mails").orIgnore().values({ job, key }).execute())
  ).pipe(Effect.tapError(Effect.logWarning), Effect.retry(Schedule.spaced(100)), Effect.forever)
  yield* Effect.forkScoped(Effect.andThen(Raft.ready, work))

  return {
    insert,
    read: () =>
      withProduct((product) =>
        db.selectFrom("products").select("sold").where("id", "=", product).executeTakeFirstOrThrow()
      ),
    transaction: (key: string) =>
      withProduct((product) =>
        db.transaction().execute(async (tx) => {
          const { sold } = await tx.selectFrom("products").select("sold").where("id", "=", product)
            .executeTakeFirstOrThrow()
          await tx.updateTable("products").set({ sold: sold + 1 }).where("id", "=", product).execute()
          await tx.insertInto("orders").values({ key, product }).execute()
        })
      ),
    command: (key: string) => charges.Charge({ key }),
    lock: (key: string) => Locks.withLock(`stock ${key.at(-1)}`, () => insert(key)),
    job: (key: string) => mails.offer(key),
    ready: () => Effect.timeout(Raft.ready, config.requestTimeout ?? "1 second"),
    keys: () =>
      Effect.map(
        Effect.all([keysOf("orders"), keysOf("mails"), charges.All()]),
        (all) => all.flat().map(({ key }) => key)
      )
  }
})

export type Route = keyof Effect.Success<typeof makeHandlers>

type Handler = (key: string) => Effect.Effect<unknown, unknown, Layer.Success<typeof node>>

const routes = HttpRouter.use(Effect.fnUntraced(function*(router) {
  for (const [name, handler] of Object.entries<Handler>(yield* makeHandlers)) {
    const respond = Effect.matchCause(Effect.flatMap(HttpRouter.params, ({ key = "" }) => handler(key)), {
      onSuccess: (result) => HttpServerResponse.text(JSON.stringify(result ?? null)),
      onFailure: (cause) => HttpServerResponse.text(String(Cause.squash(cause)), { status: 500 })
    })
    yield* router.add("POST", `/${name}/:key`, respond)
  }
}))

process.stdin.on("close", () => process.exit(1)).resume().unref()

HttpRouter.serve(routes, { disableLogger: true }).pipe(
  // Only the balancer closes idle connections, so that no request meets a connection that is closing.
  Layer.provide([node, NodeHttpServer.layer(() => createServer({ keepAliveTimeout: 0 }), { host: "127.0.0.1", port })]),
  Layer.launch,
  Logging.provide(),
  NodeRuntime.runMain({ teardown: Raft.teardown })
)
