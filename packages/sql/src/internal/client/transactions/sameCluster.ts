/** Finds out whether two clients use one cluster. */
import * as Effect from "effect/Effect"
import { isDeepStrictEqual } from "node:util"
import type { Backend, Failure } from "../../statements/backend.ts"
import type { Request } from "../../statements/protocol/statement.ts"

/** Selects values on which all members agree after each command, and which never return to an earlier state. */
const history: Request = {
  sql: "SELECT outcomes, second, (SELECT group_concat(sql ORDER BY sql) FROM sqlite_schema) FROM effect_raft",
  params: [],
  form: "values",
  bigints: false,
  at: 0,
  seed: "history"
}

/**
 * Whether a linearizable read through one client differs from two equal reads through the other that surround it. That
 * proves two clusters without their IDs, which members before 0.14.0 do not report.
 *
 * Delete it in the release after 0.14.0.
 */
const haveOtherHistories = Effect.fnUntraced(function*(one: Backend, other: Backend) {
  const outcomes = yield* Effect.forEach([one, other, one, other], (backend) => backend.read(history, {}))
  const rows = outcomes.flatMap((outcome) => "rows" in outcome ? [outcome.rows] : [])
  const areEqual = (first: number, second: number) => isDeepStrictEqual(rows[first], rows[second])
  return rows.length === outcomes.length && !areEqual(1, 2) && (areEqual(0, 2) || areEqual(1, 3))
})

/** False only if the clusters certainly differ. */
export const mayShareCluster = (one: Backend, other: Backend): Effect.Effect<boolean, Failure> =>
  one === other ? Effect.succeed(true) : Effect.gen(function*() {
    const ids = yield* Effect.forEach([one, other], ({ clusterId }) => clusterId ?? Effect.undefined)
    return ids.includes(undefined) ? !(yield* haveOtherHistories(one, other)) : ids[0] === ids[1]
  })
