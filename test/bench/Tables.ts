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

/** The tables of `docs/performance.md`. */
const forUsers = [durable, reads, failover, clients, sql, sqlReads, stores, snapshot, recovery, memory]

/** The tables that locate a cost inside the library. */
const forContributors = [engine, places, sides, http, page, growth]

export const tables: ReadonlyArray<Table> = [...forUsers, ...forContributors]

export const published: ReadonlyArray<string> = forUsers.map(({ name }) => name)
