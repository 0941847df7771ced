/**
 * The operator protocol: JSON requests and responses on a dedicated side channel.
 *
 *     ask                                 ──►  ok or failed          a read, which may be repeated
 *     open                                ──►  key                   before a change
 *     do, with the key                    ──►  working               the change is in progress
 *     do, with the same key, once more    ──►  ok or failed
 *
 * The node issues an idempotency key, and starts at most one change per key. The operator can therefore repeat `do`
 * until there is a result. Keys do not survive a restart of the node.
 */
import * as Schema from "effect/Schema"

/** The maximum payload length, in characters. */
export const maxPayloadLength = 1024 * 1024

/** The maximum request length: a payload plus a name and a key. */
export const maxRequestLength = maxPayloadLength + 256

const Name = Schema.String.check(Schema.isMaxLength(64))

/** The maximum `wait`. The node responds within `wait` milliseconds. */
const maxWait = 10_000

export const Request = Schema.Union([
  /** Without `allowsAttachment`, the node sends the whole result as JSON. */
  Schema.Struct({ ask: Name, payload: Schema.Unknown, allowsAttachment: Schema.optionalKey(Schema.Boolean) }),
  Schema.Struct({ open: Name }),
  Schema.Struct({
    do: Name,
    payload: Schema.Unknown,
    key: Schema.Natural,
    wait: Schema.Natural.check(Schema.isLessThanOrEqualTo(maxWait))
  })
])
export type Request = typeof Request.Type

export const Response = Schema.Union([
  Schema.Struct({ ok: Schema.Unknown }),
  Schema.Struct({ failed: Schema.Unknown }),
  Schema.Struct({ key: Schema.Natural }),
  Schema.Struct({ working: Schema.Literal(true) }),
  /**
   * Why the node did nothing: the request is unsupported (`understood`), remote changes are forbidden (`allowed`), the
   * node is at capacity (`now`), or the key is unknown (`known`). With `needsOperator`, it is the sender's credentials
   * that do not allow the request.
   */
  Schema.Struct({
    not: Schema.Literals(["understood", "allowed", "now", "known"]),
    needsOperator: Schema.optionalKey(Schema.Literal(true))
  })
])
export type Response = typeof Response.Type

/** A response, and the raw bytes that follow its JSON. */
export type Attached = Response & { readonly attachment?: Uint8Array | undefined }
