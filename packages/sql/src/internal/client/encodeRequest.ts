/** Makes of a statement what goes to a node. */
import * as Turns from "effect-raft/shared/Turns"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import { SqlClient, SqlError } from "effect/sql"
import { WarnOnce } from "../determinism/warnOnce.ts"
import { remembering } from "../parsing/statementKind.ts"
import { hasSecondStatement } from "../parsing/tokenizer.ts"
import type { Form, Request, Value } from "../protocol/statement.ts"
import { fail } from "./errors.ts"

export type MakeRequest = (
  sql: string,
  params: ReadonlyArray<unknown>,
  form: Form
) => Effect.Effect<Request, SqlError.SqlError>

const [least, most] = [-(2n ** 63n), 2n ** 63n - 1n]

/** Returns the value as SQLite stores it; undefined if it cannot. */
const valueOf = (param: unknown): Value | undefined => {
  if (param === null || typeof param === "string" || typeof param === "number") return param
  if (typeof param === "boolean") return param ? 1 : 0
  if (typeof param === "bigint") return param >= least && param <= most ? param : undefined
  // A copy, because the program may change the bytes afterwards.
  return ArrayBuffer.isView(param)
    ? new Uint8Array(param.buffer, param.byteOffset, param.byteLength).slice()
    : undefined
}

const nameOf = (param: unknown): string =>
  typeof param === "bigint" ? `bigint ${param}` : Object.prototype.toString.call(param)

const onlyFirst = "SQLite runs only the first statement of a text. Send each by itself"

const losesStatements = remembering(hasSecondStatement)

/** Each client has a name that is its own. With a number it makes a seed that no other statement has. */
export const make: Effect.Effect<MakeRequest> = Effect.map(
  Turns.drawTicket,
  (name) => {
    let count = 0
    const named = new WarnOnce()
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
        if (!sql.includes(";")) return Effect.succeed(request) // Quicker: most texts have none.
        if (!named.isNew(sql) || !losesStatements(sql)) return Effect.succeed(request)
        return Effect.as(Effect.logWarning(`${onlyFirst}: ${named.name(sql)}`), request)
      })
  }
)
