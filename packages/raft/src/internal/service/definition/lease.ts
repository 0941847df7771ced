/** A lease as handlers, logs and the change stream carry it. Logs store it, so the schema must never change. */
import * as Schema from "effect/Schema"

/**
 * One grant of a lease, which `hold` needs and `onOutcome` receives.
 *
 * @category models
 */
export interface Lease {
  readonly key: string
  /**
   * A fencing token. It is greater than all earlier ones of its field, also after a reset of the field or a restore
   * from backup. Tokens have gaps, and need 53 bits.
   */
  readonly token: number
  /** The period, in milliseconds. */
  readonly millis: number
}

/**
 * The schema of a `Lease`, for the reply of the command that grants it.
 *
 * @category schemas
 */
export const Lease: Schema.Struct<
  { readonly key: Schema.String; readonly token: Schema.Int; readonly millis: Schema.Int }
> = Schema.Struct({ key: Schema.String, token: Schema.Int, millis: Schema.Int })
