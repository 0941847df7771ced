import type { Table } from "./Table.ts"
import { bundleSize } from "./tables/bundleSize.ts"
import { clients } from "./tables/clients.ts"
import { dataSize } from "./tables/dataSize.ts"
import { dates } from "./tables/dates.ts"
import { durable } from "./tables/durable.ts"
import { engine } from "./tables/engine.ts"
import { everyday } from "./tables/everyday.ts"
import { failover } from "./tables/failover.ts"
import { fleet } from "./tables/fleet.ts"
import { forwarding } from "./tables/forwarding.ts"
import { growth } from "./tables/growth.ts"
import { http } from "./tables/http.ts"
import { jobs } from "./tables/jobs.ts"
import { memory } from "./tables/memory.ts"
import { outboxSize } from "./tables/outboxSize.ts"
import { rareWrite } from "./tables/rareWrite.ts"
import { reads } from "./tables/reads.ts"
import { recovery } from "./tables/recovery.ts"
import { remoteCpu } from "./tables/remoteCpu.ts"
import { restart } from "./tables/restart.ts"
import { durableRoundTrip, sqlRoundTrip } from "./tables/roundTrip.ts"
import { snapshot } from "./tables/snapshot.ts"
import { sql, sqlReads } from "./tables/sql.ts"
import { stores } from "./tables/stores.ts"
import { table, tableRestart } from "./tables/table.ts"
import { typedSize } from "./tables/typedSize.ts"
import { zones } from "./tables/zones.ts"

/** The tables of `docs/performance.md`. */
const forUsers = [
  table,
  durable,
  durableRoundTrip,
  reads,
  failover,
  clients,
  sql,
  sqlRoundTrip,
  rareWrite,
  zones,
  sqlReads,
  everyday,
  dataSize,
  typedSize,
  jobs,
  stores,
  snapshot,
  recovery,
  memory
]

/** The tables that locate a cost inside the library. */
const forContributors = [
  engine,
  forwarding,
  fleet,
  dates,
  remoteCpu,
  http,
  bundleSize,
  growth,
  outboxSize,
  restart,
  tableRestart
]

export const tables: ReadonlyArray<Table> = [...forUsers, ...forContributors]

export const published: ReadonlyArray<string> = forUsers.map(({ name }) => name)
