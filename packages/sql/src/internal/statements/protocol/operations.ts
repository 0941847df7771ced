/**
 * The requests of operators to the SQL part, which travel as JSON through `requestPart`. Statements are the messages of
 * `statements/protocol/messages.ts`, in the encoding of `member/remote/clientConnection.ts`.
 */
import * as RaftError from "effect-raft/RaftError"
import * as Schema from "effect/Schema"

const { Array: List, Boolean: Flag, Finite, Literals, Natural, Null, NullOr, String: Text, Struct, Union } = Schema

export const partId = "effect-raft/Sql"

export const Request = Struct({ operation: Text, payload: Schema.Json })

export interface Operation<Payload, Result> {
  readonly name: string
  readonly payload: Schema.Codec<Payload, Schema.Json>
  readonly result: Schema.Codec<Result, Schema.Json>
}

const operation = <Payload, Result>(
  name: string,
  payload: Schema.Codec<Payload, Schema.Json>,
  result: Schema.Codec<Result, Schema.Json>
): Operation<Payload, Result> => ({ name, payload, result })

/** The whole response stream, in UTF-8. */
export const Response = Schema.fromJsonString(
  Schema.toCodecJson(Union([Struct({ ok: Schema.Json }), Struct({ failed: Union(RaftError.all) })]))
)

const Key = Text.check(Schema.isMaxLength(100))

/** Uploads one chunk of a message that is too large for one request. `message` carries the last chunk. */
export const upload = operation("upload", Struct({ key: Key, text: Text }), Null)

/**
 * Runs a message. `upload` has already sent its first `uploaded` characters under `key`, and `text` is the rest. Writes
 * are rejected unless `mayWrite` is set.
 */
export const message = operation("message", Struct({ key: Key, uploaded: Natural, text: Text, mayWrite: Flag }), Text)

const Listed = Struct({
  id: Text,
  kind: Text,
  sql: Text,
  count: Natural,
  source: Text,
  millis: Finite,
  isCancellable: Flag
})

export const list = operation("list", Null, Struct({ statements: List(Listed), total: Natural }))

export const cancel = operation("cancel", Text, Literals(["cancelled", "proposed", "notRunning"]))

/** Compares all rows under this unique key, and returns the log index at which the comparison started. */
export const verify = operation("verify", Key, Natural)

/** Returns the member's hash from the comparison that started at this index, or null if the member has none. */
export const hashAt = operation("hashAt", Natural, NullOr(Text))

/** Deletes the stored results of remote writes on every member. */
export const dropResults = operation("dropResults", Null, Null)

/** Returns the log index of the member's last successful `VACUUM` since its start, or 0. */
export const vacuumedAt = operation("vacuumedAt", Null, Natural)
