/**
 * The store's HTTP responses: a status, headers and a JSON body.
 *
 * The `_tag` of an error response identifies the outcome that the client can rely on. `ofError` maps Raft errors to
 * responses.
 */
import { Data, type Stream } from "effect"
import type { MembershipError, TransferError } from "effect-raft/RaftError"
import type { RequestError } from "effect-raft/Replicated"

export interface Reply {
  readonly status: number
  readonly headers: Readonly<Record<string, string>>
  /** The complete body, or a stream of chunks. */
  readonly body: string | Stream.Stream<string>
}

/** The request is rejected with the response `reply`. */
export class Rejection extends Data.TaggedError("Rejection")<{ readonly reply: Reply }> {}

/** The HTTP address of a node. */
export interface NodeAddress {
  readonly id: string
  readonly http: string
}

export const anyOrigin = { "Access-Control-Allow-Origin": "*" }

/** Without `no-store`, a cache could serve stale responses, including an old 404. */
const jsonHeaders = { "Content-Type": "application/json", "Cache-Control": "no-store" }

const text = (status: number, body: Reply["body"], headers: Reply["headers"] = {}): Reply => ({
  status,
  headers: { ...jsonHeaders, ...headers },
  body
})

const tagged = (status: number, _tag: string, rest: object = {}, headers: Reply["headers"] = {}): Reply =>
  text(status, JSON.stringify({ _tag, ...rest }), headers)

/** Status 200. `body` is already JSON. */
export const ok = (body: Reply["body"], headers: Reply["headers"] = {}): Reply => text(200, body, headers)

/** A JSON response proxied from another node. */
export const proxied = text

export const json = (value: object, headers: Reply["headers"] = {}): Reply => ok(JSON.stringify(value), headers)

/** Metrics in the Prometheus text format. */
export const metrics = (body: string): Reply =>
  text(200, body, { "Content-Type": "text/plain; version=0.0.4; charset=utf-8" })

export const keyNotFound = tagged(404, "KeyNotFound")

/** A precondition of the request failed. `actual` is the ETag of the current value. */
export const preconditionFailed = (actual: number | null): Reply =>
  tagged(412, "PreconditionFailed", { actual }, actual === null ? {} : { ETag: `"${actual}"` })

/** The client already has this value. `headers` are those of the full response. */
export const notModified = (headers: Reply["headers"]): Reply => ({ status: 304, headers, body: "" })

export const forbidden = (detail: string): Reply => tagged(403, "Forbidden", { detail })

export const casMismatch = (actual: string | null): Reply => tagged(409, "CasMismatch", { actual })

export const memberNotFound = tagged(404, "MemberNotFound")

/** The node has no leader, or has stopped after a fatal error. */
export const unhealthy = (detail: string): Reply => tagged(503, "Unhealthy", { detail })

export const badRequest = (detail: string): Reply => tagged(400, "BadRequest", { detail })

export const tooLarge = (what: string, maxBytes: number): Reply =>
  tagged(413, "TooLarge", { detail: `${what} exceeds ${maxBytes} bytes`, maxBytes })

export const tooSlow = tagged(408, "TooSlow", { detail: "the request did not arrive in time" })

export const notFound = tagged(404, "NotFound", { detail: "no route matches this path" })

export const methodNotAllowed = (allowed: ReadonlyArray<string>): Reply =>
  tagged(405, "MethodNotAllowed", { allowed }, { Allow: allowed.join(", ") })

/** A limit was reached, and the request did not happen. `Retry-After` is in whole seconds, so it is at least 1. */
export const busy = (retryAfterMillis: number): Reply =>
  tagged(503, "Busy", {}, { "Retry-After": String(Math.max(1, Math.ceil(retryAfterMillis / 1000))) })

/** Some node does not support the request yet, so it did not happen. */
export const notYet = (detail: string): Reply => tagged(501, "NotYet", { detail })

/** The request hit a bug in this application. */
export const defect = tagged(500, "Defect")

export const unknown = tagged(504, "Unknown")

const fatal = tagged(500, "Fatal")

const ofMembership = ({ detail, reason }: MembershipError): Reply =>
  tagged(reason === "Invalid" ? 400 : 409, "MembershipError", { reason, detail })

const transferStatus = { NotVoter: 400, Pending: 409, Superseded: 409, Aborted: 409, Timeout: 504 } as const

const ofTransfer = ({ reason }: TransferError): Reply => tagged(transferStatus[reason], "TransferError", { reason })

/** Maps a Raft error to a response. `addressOf` returns a node's HTTP address, if known. */
export const ofError = (
  error: RequestError | MembershipError | TransferError | Rejection,
  addressOf: (id: string) => NodeAddress | undefined
): Reply => {
  switch (error._tag) {
    case "Rejection":
      return error.reply
    case "NotLeader":
      return tagged(421, "NotLeader", { leader: error.leader === undefined ? null : addressOf(error.leader) ?? null })
    case "Busy":
      return busy(error.retryAfter)
    case "Unknown":
      return unknown
    case "MembershipError":
      return ofMembership(error)
    case "TransferError":
      return ofTransfer(error)
    case "Fatal":
      return fatal
  }
}
