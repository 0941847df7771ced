/** A cluster of one member. Compatibility tests also load this file with the packages of a release. */
import * as Sql from "@effect-raft/sql"
import { Context, Effect, Layer } from "effect"
import { MemoryNetwork, MemoryStorage, RaftConfig } from "effect-raft"
import { SqlClient } from "effect/sql"

export const startMember = (options: Partial<Sql.Options> = {}, config: Partial<RaftConfig.Options> = {}) =>
  Sql.layer({ id: "n1", bootstrap: { members: [{ id: "n1", address: "n1" }] }, file: ":memory:", ...options }).pipe(
    Layer.provide([MemoryStorage.layer, Layer.provide(MemoryNetwork.layerTransport, MemoryNetwork.layer())]),
    Layer.provide(RaftConfig.layer(config)),
    Layer.fresh,
    Layer.build,
    Effect.map((services) => Context.get(services, SqlClient.SqlClient))
  )
