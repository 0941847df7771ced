/** Records the jobs that succeed together with one write, as they were claimed with one. */
import * as Effect from "effect/Effect"
import * as Request from "effect/Request"
import * as RequestResolver from "effect/RequestResolver"
import type { SqlError } from "effect/sql"
import type { Job, JobTable } from "./jobTable.ts"

class Complete extends Request.Class<{ readonly job: Job }, void, SqlError.SqlError> {}

/** The maximum number of jobs in one write. */
const maxBatch = 1000

/** A batch collects the jobs of one scheduler turn, so a job never waits for another one's commit. */
export const make = (table: JobTable): (job: Job) => Effect.Effect<void, SqlError.SqlError> => {
  const resolver = RequestResolver.batchN(
    RequestResolver.make<Complete>((entries) =>
      Effect.map(
        Effect.exit(Effect.asVoid(table.complete(entries.map(({ request }) => request.job)))),
        (exit) => entries.forEach((entry) => entry.completeUnsafe(exit))
      )
    ),
    maxBatch
  )
  return (job) => Effect.request(new Complete({ job }), resolver)
}
