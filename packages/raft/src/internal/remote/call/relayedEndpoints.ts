/** Endpoints that carry the client protocol inside operator requests; see `callApi.ts`. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import { type Endpoints, type Failure, failureOf } from "../client/failover.ts"
import { rejections } from "../operator/operatorClient.ts"
import { type Request, Response } from "../protocol/operatorMessages.ts"
import { relay } from "./callApi.ts"

const decode = Schema.decodeUnknownOption(Schema.fromJsonString(Response))
const decodeError = Schema.decodeUnknownOption(relay.error)

const unwrap = (member: string, text: string): string | Failure => {
  const undecodable = () => failureOf(member, "Version", "this version cannot decode its response", false)
  const response = Option.getOrUndefined(decode(text))
  if (response === undefined) return undecodable()
  if ("ok" in response && typeof response.ok === "string") return response.ok
  if ("not" in response) {
    const [reason, detail] = rejections[response.not]
    return failureOf(member, reason, detail, true)
  }
  return Option.match(decodeError("failed" in response ? response.failed : undefined), {
    onNone: undecodable,
    onSome: (unreachable) => ({ unreachable, isCertain: true })
  })
}

export const make = (
  operators: Pick<Endpoints, "request">,
  members: ReadonlyArray<string>,
  showsRedacted: boolean
): Endpoints => ({
  members: () => members,
  request: (member, request, attempt) => {
    const payload: typeof relay.payload.Type = { request, showsRedacted }
    const sent = operators.request(member, JSON.stringify({ ask: relay.name, payload } satisfies Request), attempt)
    return Effect.map(sent, (result) => typeof result === "string" ? unwrap(member, result) : result)
  }
})
