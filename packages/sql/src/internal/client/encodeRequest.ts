/** Builds the `Request` for a statement: converts its parameters, and adds a timestamp and a random seed. */
import * as Turns from "effect-raft/shared/Turns"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import { SqlClient, SqlError } from "effect/sql"
import { WarnOnce } from "../determinism/warnOnce.ts"
import { memoize } from "../parsing/statementKind.ts"
import { hasSecondStatement } from "../parsing/tokenizer.ts"
import type { Form, Request, Value } from "../protocol/statement.ts"
import { fail } from "./errors.ts"

export type MakeRequest = (
  sql: string,
  params: ReadonlyArray<unknown>,
  form: Form
) => Effect.Effect<Request, SqlError.SqlError>

const [minInteger, maxInteger] = [-(2n ** 63n), 2n ** 63n - 1n]

/** Converts a parameter to a SQLite value. Returns undefined if SQLite cannot store it. */
const valueOf = (param: unknown): Value | undefined => {
  if (param === null || typeof param === "string" || typeof param === "number") return param
  if (typeof param === "boolean") return param ? 1 : 0
  if (typeof param === "bigint") return param >= minInteger && param <= maxInteger ? param : undefined
  // Copy, because the caller may mutate the bytes later.
  return ArrayBuffer.isView(param)
    ? new Uint8Array(param.buffer, param.byteOffset, param.byteLength).slice()
    : undefined
}

const nameOf = (param: unknown): string =>
  typeof param === "bigint" ? `bigint ${param}` : Object.prototype.toString.call(param)

const multipleStatements = "SQLite runs only the first statement in a string. Send each statement separately"

const hasIgnoredStatements = memoize(hasSecondStatement)

/** Seeds are unique: each combines a random client ID with a counter. */
export const make: Effect.Effect<MakeRequest> = Effect.map(
  Turns.drawTicket,
  (name) => {
    let count = 0
    const warned = new WarnOnce()
    return (sql, params, form) =>
      Effect.withFiber((fiber) => {
        const values: Array<Value> = []
        for (const param of params) {
          const value = valueOf(param)
          if (value === undefined) {
            const message = `SQLite cannot store parameter ${values.length + 1}: ${nameOf(param)}`
            return fail(new SqlError.UnknownError({ cause: param, message, operation: "execute" }))
          }
          values.push(value)
        }
        const at = fiber.getRef(Clock.Clock).currentTimeMillisUnsafe()
        const seed = `${name}.${(count++).toString(36)}`
        const request = { sql, params: values, form, bigints: fiber.getRef(SqlClient.SafeIntegers), at, seed }
        if (!sql.includes(";")) return Effect.succeed(request) // Quicker: most statements have no semicolon.
        if (!warned.isNew(sql) || !hasIgnoredStatements(sql)) return Effect.succeed(request)
        return Effect.as(Effect.logWarning(`${multipleStatements}: ${warned.record(sql)}`), request)
      })
  }
)
