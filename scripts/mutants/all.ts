/** All named mutants, in the order of the report. */
import { join } from "node:path"
import { autoMembership } from "./autoMembership.ts"
import { crowds } from "./crowds.ts"
import { datedServices } from "./datedServices.ts"
import { dates } from "./dates.ts"
import { deadlines } from "./deadlines.ts"
import { durability } from "./durability.ts"
import { elections } from "./elections.ts"
import { erasure } from "./erasure.ts"
import { exactlyOnce } from "./exactlyOnce.ts"
import { history } from "./history.ts"
import { identity } from "./identity.ts"
import { leases } from "./leases.ts"
import { machineDisks } from "./machineDisks.ts"
import { memberships } from "./memberships.ts"
import { locate, type Mutant } from "./Mutant.ts"
import { notices } from "./notices.ts"
import { outcomes } from "./outcomes.ts"
import { parts } from "./parts.ts"
import { reads } from "./reads.ts"
import { receipts } from "./receipts.ts"
import { rehearsals } from "./rehearsals.ts"
import { releases } from "./releases.ts"
import { replication } from "./replication.ts"
import { seal } from "./seal.ts"
import { settings } from "./settings.ts"
import { shutdown } from "./shutdown.ts"
import { silentLosses } from "./silentLosses.ts"
import { sql } from "./sql.ts"
import { sqlConsole } from "./sqlConsole.ts"
import { sqlFiles } from "./sqlFiles.ts"
import { sqlObservability } from "./sqlObservability.ts"
import { sqlStorage } from "./sqlStorage.ts"
import { states } from "./states.ts"
import { stores } from "./stores.ts"
import { survivors } from "./survivors.ts"
import { timeEdits } from "./timeEdits.ts"
import { watches } from "./watches.ts"
import { work } from "./work.ts"

export const mutants: ReadonlyArray<Mutant> = locate(join(import.meta.dirname, "../.."), [
  ...elections,
  ...replication,
  ...survivors,
  ...reads,
  ...notices,
  ...memberships,
  ...autoMembership,
  ...identity,
  ...history,
  ...settings,
  ...exactlyOnce,
  ...outcomes,
  ...durability,
  ...releases,
  ...rehearsals,
  ...states,
  ...seal,
  ...receipts,
  ...erasure,
  ...dates,
  ...deadlines,
  ...timeEdits,
  ...datedServices,
  ...silentLosses,
  ...watches,
  ...work,
  ...leases,
  ...crowds,
  ...shutdown,
  ...parts,
  ...machineDisks,
  ...stores,
  ...sqlStorage,
  ...sqlObservability,
  ...sql,
  ...sqlConsole,
  ...sqlFiles
])
