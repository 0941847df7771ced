/** A member's side of an operator's call to a typed service; see `callApi.ts`. */
import * as RedactedJson from "../../schema/codec/parsers/redactedJson.ts"
import * as Operations from "../protocol/payloadCodecs.ts"
import type { RequestServer } from "../server/clientServer.ts"
import type { CallServer } from "./callHandlers.ts"
import * as Preparation from "./preparation.ts"

/** The bytes reserved for the operator's response around a relayed one. */
const envelopeBytes = 64

const withoutSecrets = (services: RequestServer["services"]): RequestServer["services"] =>
  new Map(
    Array.from(
      services,
      ([id, { described }]) => [id, { described, ...Operations.of(described, { encodeResult: RedactedJson.encode }) }]
    )
  )

export const make = ({ answer, services }: RequestServer, maxMessageBytes: number): CallServer => {
  // Escaping a response as a string at most doubles its size.
  const channel = { maxBytes: (maxMessageBytes - envelopeBytes) / 2, isClosing: () => false }
  let hidden: typeof services | undefined
  return {
    lookUp: (call) => Preparation.lookUp(services, call),
    prepare: (call) => Preparation.prepare(services, call),
    relay: ({ request, showsRedacted }) =>
      answer(request, { ...channel, services: showsRedacted ? services : hidden ??= withoutSecrets(services) })
  }
}
