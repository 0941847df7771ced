/** Runs an operation of `@effect-raft/sql` that creates a file, and prints its progress and its warnings. */
import type { Created, Progress as Step, SqlFileError, Target } from "@effect-raft/sql/SqlFile"
import * as Effect from "effect/Effect"
import { Failure, type OfBackup } from "../terminal/failure.ts"
import * as FormatUnits from "../terminal/formatUnits.ts"
import * as Output from "../terminal/output.ts"
import * as Progress from "../terminal/progress.ts"

/**
 * Converts a `SqlFileError` to a `Failure`. It checks the tag instead of the class, because `@effect-raft/sql` may not
 * be installed.
 */
export const toFailure = (error: SqlFileError | OfBackup): OfBackup =>
  error._tag === "SqlFileError"
    ? new Failure({ code: ["Corrupt", "Failed"].includes(error.reason) ? 1 : 2, sentence: error.message })
    : error

const describe = ({ bytes = 0, step }: Step): string => bytes === 0 ? step : `${step}: ${FormatUnits.bytes(bytes)}`

export const createFile = Effect.fnUntraced(function*<A extends Created, R>(
  file: string,
  operation: (target: Target) => Effect.Effect<A, SqlFileError | OfBackup, R>
) {
  if (file === "" || file === "-") return yield* new Failure({ code: 2, sentence: "The output must be a file name" })
  let step: Step | undefined
  const running = operation({ file, onProgress: (progress) => step = progress })
  const created = yield* Progress.during(Effect.mapError(running, toFailure), Effect.sync(() => step && describe(step)))
  for (const warning of created.warnings) yield* Output.complain(`Warning: ${warning}`)
  return created
})
