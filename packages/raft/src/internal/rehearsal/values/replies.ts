/** Compares the replies of two releases as a deployed client receives them, so that a reply may gain a field. */
import { memoize } from "effect/Function"
import * as Schema from "effect/Schema"
import { CommandFailed } from "../../../StateMachine.ts"
import { tryOr } from "../../primitives/resourceErrors.ts"
import { lineOf } from "../../reporting/defects.ts"
import * as CompiledParsers from "../../schema/codec/parsers/compiledParsers.ts"
import { lossless, retryUnchecked } from "../../schema/codec/parsers/uncheckedCodec.ts"
import type { Operation } from "../../service/definition/registry.ts"
import { isExpectedError } from "../../service/machine/replies.ts"
import * as Values from "./values.ts"

export interface Reply {
  readonly kind: "success" | "error" | "defect"
  readonly schema: Operation["success"]
  readonly value: unknown
}

export const of = (reply: unknown, { error = Schema.Unknown, success }: Operation): Reply => {
  if (reply instanceof CommandFailed) return { kind: "defect", schema: Schema.String, value: lineOf(reply.defect) }
  return isExpectedError(reply)
    ? { kind: "error", schema: error, value: reply.error }
    : { kind: "success", schema: success, value: reply }
}

const codecOf = memoize((schema: Reply["schema"]) => ({
  encode: lossless(schema).encode,
  decode: retryUnchecked(CompiledParsers.decoder(Schema.toCodecJson(schema)))
}))

export const areSame = (was: Reply, is: Reply): boolean => {
  if (was.kind !== is.kind) return false
  if (was.kind === "defect" || Object.is(was.value, is.value)) return true
  const { decode, encode } = codecOf(was.schema)
  const received = ({ schema, value }: Reply) =>
    tryOr(() => JSON.stringify(encode(decode(codecOf(schema).encode(value)))), undefined)
  return received(was) === received(is)
}

const labels = { success: "the reply", error: "the error", defect: "the exception" }

export const show = (was: Reply, is: Reply): readonly [string, string] => {
  const strings = Values.showBoth([was.schema.ast, was.value], [is.schema.ast, is.value])
  const label = ({ kind, value }: Reply, text: string) => value === undefined ? kind : `${labels[kind]} ${text}`
  return [label(was, strings[0]), label(is, strings[1])]
}
