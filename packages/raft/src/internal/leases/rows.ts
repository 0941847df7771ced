/**
 * The leases of a field of a service's state, and the command that ends one.
 *
 * Handlers call these functions, and old logs replay them. So their results and the schemas must never change.
 */
import * as Iterable from "effect/Iterable"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import type { LogPosition } from "../../engine/data/LogPosition.ts"
import * as Table from "../../Table.ts"
import { running } from "../primitives/handlerInputs.ts"
import type { FieldGuard, OnOutcome } from "../service/definition/fieldGuards.ts"
import type { Lease } from "../service/definition/lease.ts"
import { newEntries } from "../sortedMap/mapDiff.ts"

const Row = Schema.Struct({ token: Schema.Int, millis: Schema.Int })
export type Row = typeof Row.Type

const Rows = Table.schema(Schema.String, Row, { indexes: {} })
export type Rows = typeof Rows.Type

export const Stored = Schema.Struct({ rows: Rows, lastToken: Schema.Int })
export type Stored = typeof Stored.Type

export const empty: Stored = { rows: Table.empty(Rows), lastToken: 0 }

/** The renewals of many holders share a message, which one long key must not make too large. */
export const maxKeyLength = 256

/** In milliseconds. Each election restarts the period, so a much longer one might never end. */
const periods = { min: 1000, max: 300_000 }

export const get = ({ rows }: Stored, key: string): Lease | undefined => {
  const row = Option.getOrUndefined(Table.get(rows, key))
  return row && { key, token: row.token, millis: row.millis }
}

export const grant = (leases: Stored, key: string, millis: number): readonly [Stored, Lease] => {
  if (typeof key !== "string") throw new TypeError("the key of a lease must be a string. Use String(key)")
  if (key.length > maxKeyLength) {
    throw new RangeError(`the key of a lease has ${key.length} characters, and may have at most ${maxKeyLength}`)
  }
  if (!(millis >= periods.min && millis <= periods.max)) {
    throw new RangeError(`the period of a lease is ${millis} ms, and must be from 1 second to 5 minutes`)
  }
  const token = Math.max(leases.lastToken, running.idFloor) + 1
  return [{ rows: Table.set(leases.rows, key, { token, millis }), lastToken: token }, { key, token, millis }]
}

export const remove = (leases: Stored, key: string): Stored =>
  Table.has(leases.rows, key) ? { ...leases, rows: Table.remove(leases.rows, key) } : leases

/** The grants of `after` that `before` lacks. The cost follows the size of the change. */
export const grantsSince = (before: Rows, after: Rows): ReadonlyArray<Lease> =>
  newEntries(before.root, after.root).flatMap(([old, [key, row]]) => {
    // The casts are safe: the entries are those of two tables of leases.
    const { millis, token } = row as Row
    return (old?.[1] as Row | undefined)?.token === token ? [] : { key: key as string, token, millis }
  })

/** A handler may reset the field to `empty`, which keeps the counter. It may not bring a token back. */
export const guard: FieldGuard<Stored> = {
  before: (leases) => leases,
  after: (field, given, returned) => {
    const { lastToken } = given
    if (
      Table.isTable(returned?.rows) && grantsSince(given.rows, returned.rows).every(({ token }) => token > lastToken)
    ) {
      return returned.lastToken >= lastToken ? returned : { ...returned, lastToken }
    }
    throw new TypeError(
      `the handler has replaced the leases in ${field} with older or different ones, so a token could repeat. ` +
        `Derive them from state.${field}, with Leases.grant or Leases.revoke, or return Leases.empty`
    )
  }
}

/** `term` is that of the leader that has decided the expiry. */
export const Expiry = Schema.Struct({ key: Schema.String, token: Schema.Int, term: Schema.Int })
export type Expiry = typeof Expiry.Type

type State = Readonly<Record<string, Stored>>

export const leasesIn = (state: State, field: string): Stored => {
  const leases = state[field]
  if (leases === undefined) throw new TypeError(`the state lacks the leases ${field}`)
  return leases
}

/** The expiries that the leader of `term` would propose for the first `count` leases. */
export const expiriesIn = ({ rows }: Stored, term: number, count: number): ReadonlyArray<Expiry> =>
  Array.from(Iterable.take(rows, count), ([key, { token }]) => ({ key, token, term }))

/** The handler of an expiry. It replies with the lease that has ended, for the change stream, or else with null. */
export const expire =
  (field: string, onOutcome: OnOutcome | undefined) =>
  (state: State, { key, term, token }: Expiry, at: LogPosition, now: number): readonly [unknown, Lease | null] => {
    const leases = leasesIn(state, field)
    const lease = get(leases, key)
    // A deposed leader forwards its command to its successor, which may have renewed the lease.
    if (term !== at.term || lease?.token !== token) return [state, null]
    const next = { ...state, [field]: remove(leases, key) }
    return [onOutcome === undefined ? next : onOutcome(next, { ...lease }, now), lease]
  }
