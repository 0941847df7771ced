/** Sends a request to every source of work, and reports those that it does not reach. */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import { escaped } from "../terminal/escape.ts"
import { Failure, nothingChanged } from "../terminal/failure.ts"
import * as Output from "../terminal/output.ts"
import { messageOf, type Request, Skipped, type Source } from "./source.ts"

const isRejection = (error: unknown): boolean => error instanceof Failure && error.code === 2

/** Sends a request to all sources concurrently. A source that is skipped or fails is reported, and hides no other. */
export const fromEach = Effect.fnUntraced(function*<A>(
  sources: ReadonlyArray<Source>,
  request: (source: Source) => Request<A>
) {
  const results = yield* Effect.forEach(
    sources,
    (source) => Effect.map(Effect.result(request(source)), (result) => ({ source, result })),
    { concurrency: "unbounded" }
  )
  const warnings = results.flatMap(({ result, source: { title } }) =>
    Result.isSuccess(result) ? [] : [`Cannot reach ${title}: ${messageOf(result.failure)}`]
  )
  yield* Effect.forEach(warnings, Output.complain)
  const errors = results.flatMap(({ result }) =>
    Result.isFailure(result) && !(result.failure instanceof Skipped) ? [result.failure] : []
  )
  return {
    values: results.flatMap(({ result }) => Result.isSuccess(result) ? [result.success] : []),
    warnings,
    failure: errors.length === 0 ? undefined : new Failure({ code: errors.every(isRejection) ? 2 : 1 })
  }
})

/** A source that was skipped may have the work, so its absence is certain only without warnings. */
export const absent = (sentence: string, warnings: ReadonlyArray<string>) =>
  warnings.length === 0
    ? nothingChanged(escaped(sentence))
    : new Failure({ code: 1, sentence: escaped(`${sentence}, in the sources that could be reached`) })
