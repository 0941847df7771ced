import * as SqlQueue from "@effect-raft/sql/SqlQueue"
import * as PersistedQueueStoreTest from "@effect-raft/testing/PersistedQueueStoreTest"
import { Layer } from "effect"
import { SqlClient } from "effect/sql"
import { startMember } from "./singleMember.ts"

PersistedQueueStoreTest.suite(
  "SqlQueue",
  Layer.provide(SqlQueue.layerStore(), Layer.effect(SqlClient.SqlClient, startMember()))
)
