/** Builds a `Request` for each statement in a SQL string: converts its parameters, and adds a time and a seed. */
import * as Turns from "effect-raft/integration/Turns"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import { SqlClient, SqlError } from "effect/sql"
import { isAnyArrayBuffer } from "node:util/types"
import type { Form, Request, Value } from "../../statements/protocol/statement.ts"
import { overrideIn } from "../../statements/statementTimeout.ts"
import { fail } from "../errors/errors.ts"
import { expand } from "./expandSql.ts"
import type { Enclosing } from "./scriptTransactions.ts"

/** Returns one request for each statement in the SQL, and at least one. */
export type MakeRequests = (
  sql: string,
  params: ReadonlyArray<unknown>,
  form: Form,
  enclosing?: Enclosing
) => Effect.Effect<ReadonlyArray<Request>, SqlError.SqlError>

const minInteger = -(2n ** 63n)
const maxInteger = 2n ** 63n - 1n

/**
 * Converts a parameter as `node:sqlite` does: a number is a real, and a `bigint` or a boolean is an integer. Returns
 * undefined if SQLite cannot store it.
 */
const valueOf = (param: unknown): Value | undefined => {
  if (param === null || typeof param === "string" || typeof param === "number") return param
  if (typeof param === "boolean") return param ? 1n : 0n
  if (typeof param === "bigint") return param >= minInteger && param <= maxInteger ? param : undefined
  // Copy, because the caller may mutate the bytes later.
  if (ArrayBuffer.isView(param)) return new Uint8Array(param.buffer, param.byteOffset, param.byteLength).slice()
  return isAnyArrayBuffer(param) ? new Uint8Array(param).slice() : undefined
}

const nameOf = (param: unknown): string =>
  typeof param === "bigint" ? `bigint ${param}` : Object.prototype.toString.call(param)

const reject = (message: string, cause: unknown) =>
  fail(new SqlError.UnknownError({ cause, message, operation: "execute" }))

/** Seeds are unique: each combines a random client ID with a counter. */
export const make: Effect.Effect<MakeRequests> = Effect.map(Turns.drawTicket, (name) => {
  let count = 0
  return (text, all, form, enclosing) =>
    Effect.withFiber((fiber) => {
      // Read the timeout now, so that an invalid value throws before anything is sent.
      overrideIn(fiber)
      const statements = expand(text, all, enclosing)
      if (typeof statements === "string") return reject(statements, all)
      const at = fiber.getRef(Clock.Clock).currentTimeMillisUnsafe()
      const bigints = fiber.getRef(SqlClient.SafeIntegers)
      const requests: Array<Request> = []
      for (const { params, sql } of statements) {
        const values: Array<Value> = []
        for (const param of params) {
          const value = valueOf(param)
          if (value === undefined) {
            return reject(`SQLite cannot store parameter ${values.length + 1}: ${nameOf(param)}`, param)
          }
          values.push(value)
        }
        requests.push({ sql, params: values, form, bigints, at, seed: `${name}.${(count++).toString(36)}` })
      }
      return Effect.succeed(requests)
    })
})
