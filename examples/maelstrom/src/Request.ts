/**
 * The requests and replies of the lin-kv workload. Keys and values are any JSON on the wire, and strings in the store.
 * Maelstrom rejects replies with unknown fields.
 */
import { Option, Schema } from "effect"
import { ErrorReply } from "./ErrorReply.ts"
import { Text } from "./Json.ts"
import type { Body } from "./Message.ts"

const Read = Schema.Struct({ type: Schema.Literal("read"), key: Text })
const Write = Schema.Struct({ type: Schema.Literal("write"), key: Text, value: Text })
const Cas = Schema.Struct({ type: Schema.Literal("cas"), key: Text, from: Text, to: Text })

const Request = Schema.Union([Read, Write, Cas])
export type Request = typeof Request.Type

const Reply = Schema.Union([
  Schema.Struct({ type: Schema.Literal("read_ok"), value: Text }),
  Schema.Struct({ type: Schema.Literals(["write_ok", "cas_ok"]) }),
  ErrorReply
])
export type Reply = typeof Reply.Type

/** The request types. */
export const types = ["read", "write", "cas"] as const satisfies ReadonlyArray<Request["type"]>

const decodeRequest = Schema.decodeUnknownOption(Request)
const encodeReply = Schema.encodeSync(Reply)

/** Decodes a request; undefined if the body is not a valid request. */
export const decode = (body: Body): Request | undefined => Option.getOrUndefined(decodeRequest(body))

export const encode = (reply: Reply): Body => encodeReply(reply)
