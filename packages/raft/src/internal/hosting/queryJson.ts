/** Runs a query, and encodes its result as a member does for a remote client. */
import * as Effect from "effect/Effect"
import type * as Schema from "effect/Schema"
import { tryOr } from "../primitives/resourceErrors.ts"
import * as PayloadEncoder from "../schema/codec/payloads/payloadEncoder.ts"
import { textOf } from "../schema/codec/text/jsonText.ts"
import { hasEffects } from "../schema/codec/text/pureSchemas.ts"
import * as ResultText from "../schema/codec/text/resultText.ts"
import { copyOf } from "../schema/values/resultCopy.ts"
import { uncopied } from "../service/client/localClient.ts"
import * as Registry from "../service/definition/registry.ts"

/** Turns a result into a response, or returns undefined to decline it. It must not keep or change the result. */
export type Respond<A> = (result: unknown) => A | undefined

/** Declines a result that the schema rejects, and every result if the encoder needs the caller's fiber. */
export const responder = <A>(schema: Schema.Codec<unknown, unknown>, ofText: (text: string) => A): Respond<A> => {
  if (hasEffects(schema.ast)) return () => undefined
  const encode = ResultText.encoder(schema, PayloadEncoder.ofValue(schema).encode)
  return (result) => {
    const text = tryOr(() => textOf(encode(result)), undefined)
    return text === undefined ? undefined : ofText(text)
  }
}

/** `client` may be local, remote or a mock. */
export const run = (
  respond: Respond<unknown>,
  service: object,
  client: object,
  tag: string,
  payload: unknown,
  options: unknown
): Effect.Effect<unknown, unknown> =>
  Effect.suspend(() => {
    const { id, queries } = Registry.find(service)
    const call: unknown = Reflect.get(client, tag)
    if (queries[tag] === undefined || typeof call !== "function") {
      return Effect.die(new Error(`${id} has no query ${tag}`))
    }
    const read = uncopied.find(call)
    const result: Effect.Effect<unknown, unknown> = Reflect.apply(read ?? call, client, [payload, options])
    return Effect.map(result, (reply) => respond(reply) ?? (read === undefined ? reply : copyOf(reply)))
  })
