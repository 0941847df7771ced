/**
 * The requests of operators, and the responses of nodes: JSON, in notes of a channel of their own.
 *
 *     ask                                 ──►  ok or failed          a question, which may be asked twice
 *     open                                ──►  key                   before a change
 *     do, with the key                    ──►  working               the change goes on
 *     do, with the same key, once more    ──►  ok or failed
 *
 * The node begins a change once for each key that it has given out, so the operator repeats the request until there is
 * a result. A node that was restarted meanwhile does not know the key.
 */
import * as Schema from "effect/Schema"

/** The longest payload, in characters. */
export const maxPayloadLength = 1024 * 1024

/** The longest request: a payload with a name and a key. */
export const maxRequestLength = maxPayloadLength + 256

const Name = Schema.String.check(Schema.isMaxLength(64))

/** The node answers after `wait` milliseconds at the latest. */
const maxWait = 10_000

export const Request = Schema.Union([
  Schema.Struct({ ask: Name, payload: Schema.Unknown }),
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
   * Why the node did nothing: it does not understand the request, its options forbid changes over the network, it works
   * on too many changes, or it does not know the key.
   */
  Schema.Struct({ not: Schema.Literals(["understood", "allowed", "now", "known"]) })
])
export type Response = typeof Response.Type
