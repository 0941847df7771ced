/** Associates a client with its streams, for `Replicated.watch` and `Replicated.changes`. */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import type { Cursor } from "../../commands/changes/changeBuffer.ts"
import type { RequestError } from "../../driver/requests/requestErrors.ts"
import * as Attachment from "../../primitives/attachment.ts"
import { copyOf } from "../../schema/values/resultCopy.ts"
import type { Change } from "../definition/changeStream.ts"
import type { Operation } from "../definition/registry.ts"
import * as WatchObserver from "./watchObserver.ts"
import type { Watched } from "./watchStream.ts"

/** The streams of a local or remote client. */
export interface ClientStreams {
  readonly watch: (watched: Watched) => Stream.Stream<unknown, unknown>
  readonly changes: (after: Cursor | undefined) => Stream.Stream<Change, RequestError>
}

type Queries = Readonly<Record<string, (payload: unknown, options: unknown) => Effect.Effect<unknown, unknown>>>

const streamsOf = Attachment.shared<ClientStreams>("ClientStreams")

/**
 * Attaches the streams to a client. They cannot be fields, because a client's field names are the user's command and
 * query names.
 */
export const attach = streamsOf.attach

/**
 * Watches a query. The stream copies the payload when it starts, so the caller can then reuse the object. For a mock
 * client, the stream emits one result and stays open.
 */
export const watch = (
  client: object,
  watched: Watched,
  operation?: Operation
): Stream.Stream<unknown, unknown> =>
  Stream.unwrap(Effect.map(WatchObserver.Current, (observer) => {
    const { options, tag } = watched
    const payload = copyOf(watched.payload)
    const query = (client as Queries)[tag]
    const results = streamsOf.find(client)?.watch({ ...watched, payload }) ??
      Stream.concat(query === undefined ? Stream.empty : Stream.fromEffect(query(payload, options)), Stream.never)
    return observer?.observe(results, operation) ?? results
  }))

/** Streams the changes of a service. A mock client has none. */
export const changes = (client: object, after: Cursor | undefined): Stream.Stream<Change, RequestError> =>
  streamsOf.find(client)?.changes(after) ?? Stream.never
