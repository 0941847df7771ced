/** Parses and validates JSON request bodies. */
import { Effect, Result, Schema } from "effect"
import * as JsonShape from "./JsonShape.ts"
import * as Reply from "./Reply.ts"

const reject = (detail: string) => Effect.fail(new Reply.Rejection({ reply: Reply.badRequest(detail) }))

/** The maximum length of an error detail, in characters. It may quote a long body. */
const maxDetailLength = 300

const messageOf = (cause: unknown): string =>
  (cause instanceof Error ? cause.message : String(cause)).slice(0, maxDetailLength).replaceAll(/\s*\n\s*/g, " ")

/** Creates a reader for bodies that match `schema`. `shape` describes the expected body in error responses. */
export const reader = <A>(schema: Schema.Codec<A, unknown>, shape: string) => {
  const decode = Schema.decodeUnknownResult(schema)
  return (body: string): Effect.Effect<A, Reply.Rejection> => {
    const violation = JsonShape.violationOf(body)
    if (violation !== undefined) return reject(`the body has ${violation}: expected ${shape}`)
    // Windows editors may prepend a byte order mark.
    const parsed = Result.try((): unknown => JSON.parse(body.replace(/^\uFEFF/, "")))
    if (Result.isFailure(parsed)) {
      return reject(`the body is not valid JSON (${messageOf(parsed.failure)}): expected ${shape}`)
    }
    const decoded = decode(parsed.success)
    return Result.isSuccess(decoded)
      ? Effect.succeed(decoded.success)
      : reject(`expected ${shape}: ${messageOf(decoded.failure)}`)
  }
}
