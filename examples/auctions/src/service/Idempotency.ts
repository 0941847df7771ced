/** Idempotency keys. A key is stored by the command that it protects, so no crash can separate the two. */
import { DateTime, Option, Result, Schema } from "effect"
import { Table } from "effect-raft"
import { KeyReused } from "../Errors.ts"
import type { State } from "./State.ts"

/** The client's key, and a hash of what the client has requested with it. */
export const Request = Schema.Struct({ key: Schema.String, fingerprint: Schema.String })

/**
 * Turns a function that creates a record into a command handler that replies with the record's ID. A repeated request
 * gets the first ID, and changes nothing. A rejected request stores no key, so it is evaluated again.
 */
export const once =
  <Id extends string, Payload extends { readonly id: Id }, E>(
    idSchema: { make(id: string): Id },
    create: (state: State, payload: Payload, now: DateTime.Utc) => Result.Result<State, E>
  ) =>
  (
    state: State,
    payload: Payload & { readonly request: typeof Request.Type },
    _position: unknown,
    now: number
  ): Result.Result<readonly [State, Id], E | KeyReused> => {
    const { fingerprint, key } = payload.request
    const used = Table.get(state.usedKeys, key)
    if (Option.isSome(used)) {
      return used.value.fingerprint === fingerprint
        ? Result.succeed([state, idSchema.make(used.value.createdId)])
        : Result.fail(new KeyReused())
    }
    const date = DateTime.makeUnsafe(now)
    const row = { fingerprint, createdId: payload.id, expiresAt: DateTime.add(date, { hours: 24 }) }
    return Result.map(
      create(state, payload, date),
      (created) => [{ ...created, usedKeys: Table.set(created.usedKeys, key, row) }, payload.id]
    )
  }

export const due = (state: State) => Table.due(state.usedKeys, "byExpiry")

/** After a long outage, the limit spreads the work over several calls. It is harmless to keep a key for longer. */
export const expire = (state: State, now: DateTime.Utc): State => ({
  ...state,
  usedKeys: Table.expire(state.usedKeys, "byExpiry", { now, limit: 5000 })
})
