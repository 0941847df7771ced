/** JSON codecs for the payloads, replies and errors of a service, as exchanged with remote clients. */
import * as Record from "effect/Record"
import * as Result from "effect/Result"
import type * as Schema from "effect/Schema"
import * as NumericKeys from "../../schema/codec/lossless/numericKeys.ts"
import * as StrictDecoder from "../../schema/codec/parsers/strictDecoder.ts"
import type { Codec } from "../../schema/codec/parsers/uncheckedCodec.ts"
import * as PayloadEncoder from "../../schema/codec/payloads/payloadEncoder.ts"
import { type Callable, callable } from "../../service/definition/commandVersions.ts"
import * as QueryErrors from "../../service/definition/queryErrors.ts"
import type { Described } from "../../service/definition/registry.ts"
import type { Reply } from "./clientMessages.ts"

/** The codecs of one command or query. Each function throws if the value does not match the schema. */
export interface Operation {
  /** The operation's name in the log, with the prefix of its service and its version. */
  readonly name: string
  readonly payload: Codec
  readonly payloadSchema: Schema.Codec<unknown, unknown>
  /** Removes all fields from a payload. Defined only if the payload's schema has no fields. */
  readonly prune?: ReturnType<typeof PayloadEncoder.prunerOf>
  /** Converts the payload of a client that has the previous version of the command. */
  readonly upgrade?: ((json: unknown) => unknown) | undefined
  readonly success: Codec
  /** Encodes a reply for the `ok` of an outcome, which may be a `JsonText`. */
  readonly encodeOk: Codec["encode"]
  readonly error: Codec | undefined
}

export interface QueryOperation extends Operation {
  /** Encodes the return value of the query's handler. */
  readonly encodeReply: (returned: unknown) => Reply
}

const strictResults = new WeakSet<object>()

/**
 * Marks a result schema as strict, so that clients reject a result with unknown fields. Read-modify-write needs this:
 * an older client would otherwise erase a new field when it writes the value back.
 */
export const strict = <S extends Schema.Top>(success: S): S => {
  strictResults.add(success)
  return success
}

const resultCodecOf = (success: Schema.Codec<unknown, unknown>): Codec => {
  const codec = PayloadEncoder.ofValue(success)
  if (!strictResults.has(success)) return codec
  const decode = StrictDecoder.decoder(success, codec.decode)
  return { ...codec, decode: NumericKeys.checkedDecoder(success.ast, { ...codec, decode }) }
}

/** What a member adds to the codecs. Clients pass neither, and so do not load their code. */
export interface Encoders {
  /** Replaces the encoders of replies and errors. */
  readonly encodeResult?: (schema: Schema.Codec<unknown, unknown>, value: unknown) => unknown
  /** Derives `encodeOk` from the plain encoder of a reply. */
  readonly cached?: (schema: Schema.Codec<unknown, unknown>, encode: Codec["encode"]) => Codec["encode"]
}

/** Returns the commands and queries of a service, by tag. */
export const of = ({ commands, prefix = "", queries }: Described, { cached, encodeResult }: Encoders = {}) => {
  const forResult = (schema: Schema.Codec<unknown, unknown>, codec: Codec): Codec =>
    encodeResult === undefined ? codec : { ...codec, encode: (value) => encodeResult(schema, value) }
  const operationOf = ({ name, operation: { decodeReply, error, payload, success, upgrade } }: Callable): Operation => {
    const result = forResult(success, resultCodecOf(success))
    return {
      name: prefix + name,
      payload: PayloadEncoder.make(payload),
      payloadSchema: payload,
      prune: PayloadEncoder.prunerOf(payload),
      upgrade,
      success: decodeReply === undefined ? result : { ...result, decode: decodeReply(result.decode) },
      encodeOk: cached?.(success, result.encode) ?? result.encode,
      error: error === undefined ? undefined : forResult(error, PayloadEncoder.ofValue(error))
    }
  }
  const queryOf = (query: Callable): QueryOperation => {
    const operation = operationOf(query)
    const toResult = QueryErrors.toResult(query.operation)
    const encodeReply = (returned: unknown): Reply => {
      const result = toResult(returned)
      return Result.isSuccess(result)
        ? { ok: operation.encodeOk(result.success) }
        : { refused: operation.error?.encode(result.failure) }
    }
    return { ...operation, encodeReply }
  }
  const byTag = <A>(operations: Described["commands"], make: (each: Callable) => A): ReadonlyMap<string, A> =>
    new Map(callable(operations).map((each) => [each.tag, make(each)]))
  // Only the leader may end a lease, so neither a client nor a member's server has that command.
  const remote = Record.filter(commands, ({ leases }) => leases === undefined)
  return { commands: byTag(remote, operationOf), queries: byTag(queries, queryOf) }
}
