/** The side-channel messages with which members pass renewals to the leader. */
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Text from "../../shared/Text.ts"
import type { JsonChannel } from "../primitives/jsonChannel.ts"
import * as CompiledParsers from "../schema/codec/parsers/compiledParsers.ts"
import { Verdict } from "./lessor.ts"

/** `name` is `SERVICE.FIELD`. `batch` is unique, also across the restarts of its sender. */
const header = { name: Schema.String, batch: Schema.String }

/** `keys` and `tokens` have the same length. */
const Renew = Schema.TaggedStruct("Renew", {
  ...header,
  keys: Schema.Array(Schema.String),
  tokens: Schema.Array(Schema.Finite)
})
export type Renew = typeof Renew.Type

/** It lists only the renewals whose verdict is not `Renewed`, by their place in the batch. */
const Verdicts = Schema.TaggedStruct("Verdicts", {
  ...header,
  exceptions: Schema.Array(Schema.Tuple([Schema.Int, Verdict]))
})
export type Verdicts = typeof Verdicts.Type

export type Message = Renew | Verdicts

const matches = CompiledParsers.guard(Schema.Union([Renew, Verdicts]))
const isMessage = (value: unknown): value is Message => matches(value)
const parse = Option.liftThrowable((bytes: Uint8Array): unknown => JSON.parse(Text.decode(bytes)))

/** The messages are frequent and plain JSON, so they get no schema encoding. */
export const channel: JsonChannel<Message> = {
  write: (message) => Text.encode(JSON.stringify(message)),
  read: (bytes) => Option.filter(parse(bytes), isMessage)
}

export type Send = (to: string, message: Message) => void
