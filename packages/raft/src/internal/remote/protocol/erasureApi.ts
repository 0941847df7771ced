/** The operations of `effect-raft erase`. The survey counts as a change, to find a node that forbids changes. */
import * as Schema from "effect/Schema"
import { Fatal, Unknown } from "../../../RaftError.ts"
import { operation } from "./operatorApi.ts"

const Survey = Schema.Struct({
  archiveBytes: Schema.UndefinedOr(Schema.Natural),
  remaining: Schema.Array(
    Schema.Struct({ kind: Schema.String, path: Schema.String, part: Schema.optionalKey(Schema.String) })
  )
})

const UpTo = Schema.Struct({ term: Schema.Natural, index: Schema.Natural })

const Failure = Schema.Union([Unknown, Fatal])

export const survey = operation("surveyErasure", true, Schema.Struct({}), Survey, Failure)

export const tick = operation("tick", true, Schema.Struct({}), Schema.Void, Schema.Never)

export const compact = operation(
  "compact",
  true,
  Schema.Struct({ index: Schema.Natural, erased: UpTo }),
  Schema.UndefinedOr(Schema.String),
  Failure
)

export const purge = operation(
  "purge",
  true,
  Schema.Struct({ erased: UpTo, by: Schema.optionalKey(Schema.String) }),
  Schema.Void,
  Failure
)
