/** Finds the command or query that an operator names, and completes the payload as a typed client would. */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"
import * as SchemaIssue from "effect/SchemaIssue"
import { isInternal } from "../../../shared/InternalCommands.ts"
import { strictDates } from "../../inspection/strictDates.ts"
import { lineOf } from "../../reporting/defects.ts"
import { unknownName } from "../../reporting/nearestName.ts"
import * as Placeholders from "../../reporting/placeholders.ts"
import * as StrictDecoder from "../../schema/codec/parsers/strictDecoder.ts"
import { jsonAstOf, make as codecOf, objectTypesOf, typesAt } from "../../schema/codec/payloads/payloadEncoder.ts"
import * as JsonDefaults from "../../schema/defaults/jsonDefaults.ts"
import { isTooDeep, tooDeep } from "../../schema/values/depthLimit.ts"
import { callable } from "../../service/definition/commandVersions.ts"
import type { Operation } from "../protocol/payloadCodecs.ts"
import type { ServedService } from "../server/queryHandler.ts"
import * as CallApi from "./callApi.ts"

const maxProblems = 10
const maxProblemLength = 300

const fieldsAt = (root: SchemaAST.AST, path: ReadonlyArray<string>): ReadonlyArray<string> =>
  path.reduce((types, key) => types.flatMap((type) => typesAt(type, key)).flatMap(objectTypesOf), objectTypesOf(root))
    .flatMap((type) => type._tag === "Objects" ? type.propertySignatures.map(({ name }) => String(name)) : [])

const unexpected = "the field is unknown"

const at = (path: ReadonlyArray<string>, text: string) => path.length === 0 ? text : `${path.join(".")}: ${text}`

const format = SchemaIssue.makeFormatterStandardSchemaV1({
  leafHook: (issue) => issue._tag === "UnexpectedKey" ? unexpected : SchemaIssue.defaultLeafHook(issue)
})

/** Describes the wrong fields. It quotes no value, because a value may be a secret. */
const problemsOf = (schema: Operation["payloadSchema"], json: unknown): ReadonlyArray<string> => {
  const decode = Schema.decodeUnknownResult(Schema.toCodecJson(schema))
  const result = decode(json, { errors: "all", onExcessProperty: "error" })
  if (Result.isSuccess(result)) return []
  return format(result.failure.issue).issues.slice(0, maxProblems).map(({ message, path = [] }) => {
    const keys = path.map(String)
    if (message !== unexpected) return at(keys, message)
    const field = keys.pop() ?? ""
    const known = new Set(fieldsAt(jsonAstOf(schema), keys))
    return known.has(field) ?
      at([...keys, field], "the field belongs to another member of the union")
      : at(keys, unknownName("field", field, [...known]))
  })
}

/** Returns the JSON to send, or fails with its problems. */
const complete = Effect.fnUntraced(function*({ payload, payloadSchema, prune }: Operation, text: string) {
  const given: unknown = JSON.parse(text)
  if (isTooDeep(given)) return yield* Effect.fail([tooDeep])
  if (prune !== undefined && prune(given) !== given) {
    return yield* Effect.fail([unknownName("field", Object.keys(Object(given))[0] ?? "", [])])
  }
  // An operator reads a row, edits one field and writes the row back, which would overwrite each hidden value.
  const hidden = Placeholders.findIn(given).slice(0, maxProblems)
  if (hidden.length > 0) return yield* Effect.fail(hidden.map(({ advice, path }) => at(path, advice)))
  const json = yield* Effect.orDie(JsonDefaults.apply(payloadSchema.ast, given))
  const schema = Schema.make<Operation["payloadSchema"]>(strictDates(payloadSchema.ast))
  return yield* Effect.try({
    // The JSON is encoded again, because the service's own schema would read "2030-01-01 12:00" in local time.
    try: () => JSON.stringify(payload.encode(StrictDecoder.decoder(schema, codecOf(schema).decode)(json))),
    catch: (error) => {
      const problems = problemsOf(schema, json)
      return problems.length > 0 ? problems : [lineOf(error)]
    }
  })
}, Effect.catchDefect((defect) => Effect.fail([lineOf(defect)])))

const notFound = (kind: string, given: string, known: ReadonlyArray<string>) =>
  new CallApi.CallError({ reason: "NotFound", message: unknownName(kind, given, known) })

/** Omits the operations that only the library sends. */
const callableIn = (operations: ServedService["described"]["commands"]) =>
  callable(operations).filter(({ operation }) => !isInternal(operation) && operation.worker === undefined)

export const lookUp = Effect.fnUntraced(function*(
  services: ReadonlyMap<string, ServedService>,
  { name, service }: typeof CallApi.lookUp.payload.Type
) {
  const served = services.get(service)
  if (served === undefined) return yield* notFound("service", service, [...services.keys()])
  const commands = callableIn(served.described.commands).filter(({ tag }) => served.commands.has(tag))
  const isCommand = commands.some(({ tag }) => tag === name)
  const operation = (isCommand ? served.commands : served.queries).get(name)
  if (operation === undefined) {
    // Tools call the operations of a queue, but a person does not.
    const own = [...commands, ...callableIn(served.described.queries)].filter((each) => !each.operation.queue)
    return yield* notFound("command or query", name, own.map(({ tag }) => tag))
  }
  return { operation, isCommand, hasPayload: operation.prune === undefined }
})

export const prepare = Effect.fnUntraced(function*(
  services: ReadonlyMap<string, ServedService>,
  { name, payload, service }: typeof CallApi.prepare.payload.Type
) {
  const { operation } = yield* lookUp(services, { name, service })
  const completed = yield* Effect.mapError(complete(operation, payload), (problems) => {
    const lines = [...new Set(problems)].map((problem) => `\n  ${problem.slice(0, maxProblemLength)}`).join("")
    return new CallApi.CallError({
      reason: "Invalid",
      message: `the payload of ${service}.${name} is invalid:${lines}`
    })
  })
  return completed.length > CallApi.maxPayloadLength ? yield* CallApi.tooLarge() : completed
})
