/** Logs a warning before a statement that blocks a large database. */
import { maxRoutineBytes } from "effect-raft/shared/VerifyLimit"
import * as Effect from "effect/Effect"
import type { Backend } from "../../statements/backend.ts"
import { noticeOf } from "../../statements/parsing/maintenance.ts"
import type { Step } from "../../statements/protocol/statement.ts"

export const withNotices = (backend: Backend, diskBytes: () => number): Backend => {
  const announce = <A, E>(steps: ReadonlyArray<Step>, run: () => Effect.Effect<A, E>) => {
    for (const { resultDigest, sql } of diskBytes() > maxRoutineBytes ? steps : []) {
      // A statement with a digest was announced in its transaction.
      const notice = resultDigest === undefined ? noticeOf(sql) : undefined
      if (notice !== undefined) return Effect.flatMap(Effect.logWarning(notice), run)
    }
    return run()
  }
  return {
    ...backend,
    execute: (transaction, request) => announce([request], () => backend.execute(transaction, request)),
    commit: (command) => announce(command.steps, () => backend.commit(command))
  }
}
