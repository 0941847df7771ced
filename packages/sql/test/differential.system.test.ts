/** Differential property test: random programs give the same results and rows as on plain SQLite. */
import * as Sql from "@effect-raft/sql"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { Locks, MemoryNetwork, MemoryStorage, RaftConfig, Replicated } from "effect-raft"
import { SqlClient } from "effect/sql"
import { join } from "node:path"
import * as Seeds from "../../../test/fixtures/Seeds.ts"
import { temporaryDirectory } from "../../../test/fixtures/temporaryDirectory.ts"
import { maxCommandBytes, plainSqlite } from "./differential/plainSqlite.ts"
import { firstDifference, generate, trace } from "./differential/programs.ts"
import { repeatingProxy } from "./proxy.ts"
import { clientOf, serve } from "./route.ts"
import { startMember } from "./singleMember.ts"

const requestTimeout = 60_000
const member = (file = ":memory:") => startMember({ file }, { maxCommandBytes, requestTimeout })
const route = Effect.flatMap(member(), (sql) => serve(sql))
const remote = (url: string) => clientOf({ urls: [url], requestTimeout })

const members = [{ id: "n1", address: "n1" }]
const services = [Locks.layer, Sql.service({ file: ":memory:", allows: () => true })] as const
const mixedNode = Replicated.node(services, { id: "n1", bootstrap: { members } }).pipe(
  Layer.provide([MemoryStorage.layer, RaftConfig.layer({ maxCommandBytes, requestTimeout })]),
  Layer.provide(Layer.fresh(MemoryNetwork.layerTransport))
)
const connected = Sql.layerClient().pipe(
  Layer.provide(Replicated.client([Sql.Remote], { members, requestTimeout })),
  Layer.provide([MemoryNetwork.layerTransport, mixedNode]),
  Layer.provide(MemoryNetwork.layer({ duplication: 0.2 })),
  Layer.fresh,
  Layer.build,
  Effect.map((built) => Context.get(built, SqlClient.SqlClient))
)

const backends = {
  "a client of a mixed node, on a network that duplicates messages": connected,
  "a member in memory": member(),
  "a member with a file": Effect.flatMap(temporaryDirectory, (directory) => member(join(directory, "app.db"))),
  "an HTTP client": Effect.flatMap(route, remote),
  "an HTTP client behind a proxy that repeats each request": Effect.flatMap(
    Effect.flatMap(route, repeatingProxy),
    remote
  )
}

describe.each(Object.entries(backends))("%s", (_, backend) => {
  it.live.each(Seeds.several(2, 25))("behaves like SQLite with seed %i", (seed) =>
    Effect.gen(function*() {
      const programs = yield* generate(seed, Seeds.amount(60, 150))
      const expected = yield* trace(yield* plainSqlite, programs)
      assert.isUndefined(firstDifference(programs, expected, yield* trace(yield* backend, programs)))
    }).pipe(Effect.scoped))
})
