/** The payload fields that a `WatchRoute` takes from the server, and never from the URL. */
import { readsField } from "effect-raft/integration/WatchFields"
import type * as Replicated from "effect-raft/Replicated"
import * as Realms from "effect-raft/shared/Realms"
import * as Effect from "effect/Effect"

/** An effect for each name. Undefined or null means that the request has no value for it. */
export type ServerFields<R> = Readonly<Record<string, Effect.Effect<Replicated.Fields[string] | null, never, R>>>

/**
 * Throws unless each entry is an effect for a field of the query's payload. Node runs a program without a type check,
 * and any other form, or a misspelt name, would leave the field to the URL.
 */
export const check = <R>(route: string, fields: ServerFields<R>, service: object, query: string): void => {
  // An instance of a class, such as a `Map` or a promise, would appear to name no field.
  if (!Realms.isPlainObject(fields) || !Object.values(fields).every(Effect.isEffect)) {
    throw new TypeError(
      `${route} needs one effect for each name in \`fields\`, as in { fields: { user: userOfRequest } }. ` +
        "Each effect returns its field's value, or undefined to refuse the request"
    )
  }
  const unknown = Object.keys(fields).find((name) => !readsField(service, query, name))
  if (unknown === undefined) return
  throw new TypeError(
    `${route} has \`${unknown}\` in \`fields\`, but the payload of ${query} has no such field: ` +
      "use the name that the field has in a URL"
  )
}

/** Returns the values for a request, or undefined if one is missing. */
export const read = <R>(fields: ServerFields<R>): Effect.Effect<Replicated.Fields | undefined, never, R> =>
  Effect.gen(function*() {
    const values: Array<readonly [string, Replicated.Fields[string]]> = []
    for (const [name, field] of Object.entries(fields)) {
      const value = yield* field
      if (value === undefined || value === null) return undefined
      values.push([name, value])
    }
    return Object.fromEntries(values)
  })
