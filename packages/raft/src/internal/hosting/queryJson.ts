/** Runs a query, and encodes its result as a member does for a remote client. */
import * as Effect from "effect/Effect"
import * as PayloadEncoder from "../schema/codec/payloads/payloadEncoder.ts"
import { textOf } from "../schema/codec/text/jsonText.ts"
import * as ResultText from "../schema/codec/text/resultText.ts"
import { uncopied } from "../service/client/localClient.ts"
import * as Registry from "../service/definition/registry.ts"

const encoders = new WeakMap<Registry.Operation, (result: unknown) => unknown>()

const encoderOf = (query: Registry.Operation) => {
  const encode = encoders.get(query) ??
    ResultText.encoder(query.success, PayloadEncoder.ofValue(query.success).encode)
  encoders.set(query, encode)
  return encode
}

/** `client` may be local, remote or a mock. A result that does not match its schema is a defect. */
export const run = (
  service: object,
  client: object,
  tag: string,
  payload: unknown,
  options: unknown
): Effect.Effect<string, unknown> =>
  Effect.suspend(() => {
    const { id, queries } = Registry.find(service)
    const query = queries[tag]
    const call: unknown = Reflect.get(client, tag)
    if (query === undefined || typeof call !== "function") return Effect.die(new Error(`${id} has no query ${tag}`))
    const result: Effect.Effect<unknown, unknown> = Reflect.apply(uncopied.find(call) ?? call, client, [
      payload,
      options
    ])
    return Effect.map(result, (reply) => textOf(encoderOf(query)(reply)) ?? "null")
  })
