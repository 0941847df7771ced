/** The rejections that both clients and members create or recognize. */
import type { Rejection } from "./statement.ts"

export const forbidden = 3

/** The error for a statement that must not be logged. */
export const denied = (message: string): Rejection => ({ errcode: forbidden, message })

/** `SQLITE_TOOBIG`. */
const tooBig = 18

export const tooLarge = (message: string): { readonly rejection: Rejection } => ({
  rejection: { errcode: tooBig, message }
})

export const transactionTooLarge = (maxBytes: number): { readonly rejection: Rejection } =>
  tooLarge(`the statements of this transaction exceed the maximum of ${maxBytes} bytes`)

export const keysDenialInVersion1 = "foreign keys are always enforced: see Sql.withoutForeignKeys"
