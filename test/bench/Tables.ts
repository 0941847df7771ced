/** All benchmark tables, in print order. */
import type { Chart } from "./Chart.ts"
import type { Table } from "./Table.ts"
import { clients } from "./tables/clients.ts"
import { durable } from "./tables/durable.ts"
import { engine } from "./tables/engine.ts"
import { failover } from "./tables/failover.ts"
import { growth } from "./tables/growth.ts"
import { http } from "./tables/http.ts"
import { memory } from "./tables/memory.ts"
import { page } from "./tables/page.ts"
import { places } from "./tables/places.ts"
import { reads } from "./tables/reads.ts"
import { recovery } from "./tables/recovery.ts"
import { sides } from "./tables/sides.ts"
import { snapshot } from "./tables/snapshot.ts"
import { sql, sqlReads } from "./tables/sql.ts"
import { stores } from "./tables/stores.ts"

export const tables: ReadonlyArray<Table> = [
  durable,
  engine,
  reads,
  failover,
  http,
  clients,
  stores,
  sql,
  sqlReads,
  places,
  sides,
  page,
  memory,
  snapshot,
  recovery,
  growth
]

export const names: ReadonlyArray<string> = tables.map(({ name }) => name)

export const chartsOf = (table: string): ReadonlyArray<Chart> => tables.find(({ name }) => name === table)?.charts ?? []
