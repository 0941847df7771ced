/** The side-channel messages with which members pass renewals to the leader. */
import * as Schema from "effect/Schema"
import * as JsonChannel from "../primitives/jsonChannel.ts"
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

export const channel = JsonChannel.make<Message>(Schema.Union([Renew, Verdicts]))

export type Send = (to: string, message: Message) => void
