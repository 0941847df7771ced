/** Chooses the member that `services`, `state` and `export` read from. */
import type { ConnectedNode, InspectionError } from "effect-raft/Operator"
import type { Unknown, Unreachable } from "effect-raft/RaftError"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import type { Cluster } from "../connection/connect.ts"
import * as UnreachableHints from "../connection/unreachableHints.ts"
import { escaped } from "../terminal/escape.ts"
import { Failure } from "../terminal/failure.ts"
import * as Table from "../terminal/table.ts"

export type ReadError = InspectionError | Unreachable | Unknown

/** Stands in for a method of `Operator` that the installed library lacks. */
export const libraryTooOld: Effect.Effect<never> = Effect.die("effect-raft is older than its CLI")

export const explain = (error: ReadError): string => {
  if (error._tag === "InspectionError") return escaped(error.message)
  if (error._tag === "Unknown") return "it stopped responding"
  if (error.reason === "Version") return "it is too old: this command needs effect-raft 0.9.0 or later on the node"
  if (error.reason === "Forbidden") return "it does not show its state, because its allowsRemoteChanges option is off"
  return UnreachableHints.explain(error)
}

const isRejection = (error: ReadError): boolean =>
  error._tag === "Unreachable" && (error.reason === "Version" || error.reason === "Forbidden")

const isNotFound = (error: ReadError): boolean => error._tag === "InspectionError" && error.reason === "NotFound"

/**
 * Tries the members in order. A wrong request ends the search, because every member would reject it. An unknown name
 * does not: during a rolling deploy, only some members have a new service, field or index.
 */
export const read = Effect.fnUntraced(function*<A, R>(
  { operator }: Cluster,
  ids: ReadonlyArray<string>,
  request: (node: ConnectedNode) => Effect.Effect<A, ReadError, R> | undefined
) {
  const errors = new Map<string, ReadError>()
  for (const id of ids) {
    const result = yield* Effect.result(request(operator.node(id)) ?? libraryTooOld)
    if (Result.isSuccess(result)) return { id, response: result.success }
    const error = result.failure
    if (error._tag === "InspectionError" && error.reason !== "Unavailable" && !isNotFound(error)) {
      return yield* new Failure({ code: error.reason === "Failed" ? 1 : 2, sentence: explain(error) })
    }
    errors.set(id, error)
  }
  const missing = new Set([...errors.values()].filter(isNotFound).map(explain))
  if (missing.size > 0) return yield* new Failure({ code: 2, sentence: [...missing].join("\n") })
  const reasons = Table.print(Array.from(errors, ([id, error]) => [id, explain(error)])).toSorted()
  return yield* new Failure({
    code: [...errors.values()].every(isRejection) ? 2 : 1,
    sentence: ["No member served the request.", ...reasons].join("\n")
  })
})
