/**
 * The status for an operator of 0.13.0. Its backup takes the leader's commit index, or the next increase of that index,
 * to cover all acknowledged commands. With commit notices, a follower can be further ahead.
 *
 * Delete it in the release after 0.14.0.
 */
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import type { Index } from "../../../engine/data/LogPosition.ts"
import type { Status } from "../../observability/status/status.ts"

/** In milliseconds. The wait normally takes one round trip, and an operator waits three seconds for a response. */
const maxWait = 500

const pollInterval = 2

/** Waits until the commit index has reached `index`. If that takes long, reports 0, which is never an increase. */
export const covering = (status: Effect.Effect<Status>, index: Index): Effect.Effect<Status> =>
  status.pipe(
    Effect.repeat({
      schedule: Schedule.spaced(pollInterval),
      until: ({ commit, role }) => commit >= index || role !== "leader"
    }),
    Effect.timeoutOrElse({ duration: maxWait, orElse: () => Effect.map(status, (late) => ({ ...late, commit: 0 })) })
  )
