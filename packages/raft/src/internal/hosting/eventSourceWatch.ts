/**
 * Watches a query for programs without this library, such as a page with an `EventSource`: the payload comes from
 * texts, and each answer is JSON with a hash.
 *
 * It asks the node as a client outside of the cluster does, so the same limits hold, and the node answers early when it
 * is cut off or when its HTTP server closes.
 */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { type Raft } from "../../Raft.ts"
import { wait } from "../remote/client/longPoll.ts"
import * as ClientMessages from "../remote/protocol/clientMessages.ts"
import * as Registry from "../service/registry.ts"
import { answer } from "./clientLayers.ts"

/** What a node tells of a watched query. */
export type PlainNews =
  | {
    readonly _tag: "Answer"
    /** In one line. */
    readonly json: string
    /** Names this answer, on each node. */
    readonly hash: string
  }
  /** Nothing has changed for ten seconds. */
  | { readonly _tag: "Same" }
  /** This node cannot answer now. Another one may. */
  | { readonly _tag: "Absent" }

/** Waits for an answer with another hash than `last`. */
export type NextAnswer = (last: string) => Effect.Effect<PlainNews, never, Raft>

/** Texts by name, such as the parameters of a URL. */
export type Fields = Readonly<Record<string, string | ReadonlyArray<string> | undefined>>

const newsOf = (text: string): PlainNews => {
  const { hash, outcomes: [outcome] = [] } = ClientMessages.readResponse(text) ?? {}
  if (outcome === undefined) return { _tag: "Absent" }
  if ("open" in outcome) return { _tag: "Same" }
  return "ok" in outcome && hash !== undefined
    ? { _tag: "Answer", json: JSON.stringify(outcome.ok ?? null), hash }
    : { _tag: "Absent" }
}

/** Fails if the fields are no payload of the query. */
export const make = (service: object, tag: string, fields: Fields): Effect.Effect<NextAnswer, Schema.SchemaError> =>
  Effect.gen(function*() {
    const { id, queries } = Registry.find(service)
    const query = queries[tag]
    if (query === undefined) return yield* Effect.die(new Error(`${id} has no query ${tag}`))
    const decoded = yield* Schema.decodeUnknownEffect(Schema.toCodecStringTree(query.payload))(fields)
    const payload = yield* Schema.encodeEffect(Schema.toCodecJson(query.payload))(decoded)
    return (last) =>
      Effect.map(answer(JSON.stringify({ see: [id, tag, payload], unlike: last, seen: 0, wait, speaks: 2 })), newsOf)
  })
