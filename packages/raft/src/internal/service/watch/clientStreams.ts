/** Lets `Replicated.watch` and `Replicated.changes` find the streams of a client. */
import type * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import type { Place } from "../../commands/changes/changeBuffer.ts"
import type { RequestError } from "../../driver/requests/requestErrors.ts"
import * as Attachment from "../../primitives/attachment.ts"
import type { Change } from "./changeStream.ts"
import type { Watched } from "./watchStream.ts"

/** The streams of a client, on a node or outside of the cluster. */
export interface ClientStreams {
  readonly watch: (watched: Watched) => Stream.Stream<unknown, RequestError>
  readonly changes: (after: Place | undefined) => Stream.Stream<Change, RequestError>
}

type Queries = Readonly<Record<string, (payload: unknown, options: unknown) => Effect.Effect<unknown, RequestError>>>

const newsOf = Attachment.make<ClientStreams>("News")

/**
 * Gives a client its streams. They are no fields of it, because users choose the names of its fields: the commands and
 * queries.
 */
export const attach = newsOf.attach

/** The answers of a query. A mock of a client, as tests have it, gives one answer, and the stream stays open. */
export const watch = (client: object, watched: Watched): Stream.Stream<unknown, RequestError> => {
  const { options, payload, tag } = watched
  const ask = (client as Queries)[tag]
  return newsOf.find(client)?.watch(watched) ??
    Stream.concat(ask === undefined ? Stream.empty : Stream.fromEffect(ask(payload, options)), Stream.never)
}

/** The changes of a service. A mock of a client has none. */
export const changes = (client: object, after: Place | undefined): Stream.Stream<Change, RequestError> =>
  newsOf.find(client)?.changes(after) ?? Stream.never
