/**
 * Warns the caller of a command if a transformation in its schema changes the payload, for example by rounding. The
 * command is still sent: the change may be intended, and every node decodes the same value.
 */
import * as DateTime from "effect/DateTime"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type * as Schema from "effect/Schema"
import * as Json from "../../../shared/Json.ts"
import { some, structOf } from "../../schema/ast/schemaAst.ts"
import { isObject } from "../../schema/ast/shape.ts"
import { withoutUndeclared } from "../../schema/codec/lossless/ambiguousUnions.ts"
import * as PayloadEncoder from "../../schema/codec/payloads/payloadEncoder.ts"
import { isPlainValue } from "../../schema/values/plainData.ts"

/**
 * A check costs a round trip through the codec. So after the first `sampling` calls, only one call in every `sampling`
 * is checked.
 */
const sampling = 100

const comparableOf = (value: unknown): unknown => {
  if (value instanceof Map || value instanceof Set) return [...value]
  if (Duration.isDuration(value)) return Duration.toMillis(value)
  return value instanceof Date ? value.getTime() : DateTime.isDateTime(value) ? value.epochMilliseconds : value
}

/** Returns the path of the first value that differs. Skips bytes, and objects that are not plain data. */
const findChange = (before: unknown, after: unknown, path: string): string | undefined => {
  const sent = comparableOf(before)
  const received = comparableOf(after)
  if (sent === undefined || sent === received || Object.is(sent, received)) return undefined
  if (!isObject(sent) || !isObject(received)) return path
  if (!isPlainValue(sent) || ArrayBuffer.isView(sent)) return undefined
  if (Array.isArray(sent) && sent.length !== Reflect.get(received, "length")) return path
  for (const [name, part] of Object.entries(sent)) {
    const found = findChange(part, Reflect.get(received, name), `${path}.${name}`)
    if (found !== undefined) return found
  }
  return undefined
}

type Send = (payload?: unknown) => Effect.Effect<unknown, unknown>

/** Wraps a client's function for the command `name`. Logs at most one warning. */
export const withChangeWarning = (name: string, schema: Schema.Codec<unknown, unknown>, send: Send): Send => {
  if (!some(schema.ast, (each) => each.encoding !== undefined && structOf(each) === undefined)) return send
  const { decode, encode } = PayloadEncoder.make(schema)
  const changeIn = (payload: unknown): string | undefined => {
    try {
      const received = decode(Json.parse(JSON.stringify(encode(payload))))
      return findChange(withoutUndeclared(schema.ast, payload), received, "payload")
    } catch {
      // Ignore the error, because `send` reports an invalid payload.
      return undefined
    }
  }
  let calls = 0
  let hasWarned = false
  return (payload = {}) =>
    Effect.suspend(() => {
      const path = !hasWarned && (++calls < sampling || calls % sampling === 0) ? changeIn(payload) : undefined
      if (path === undefined) return send(payload)
      hasWarned = true
      const warning = `the schema of ${name} changes ${path}, so the handler receives another value than was sent. ` +
        `If the change is intended, convert the value before you send it`
      // Log afterwards, so that a later command cannot overtake this one.
      return Effect.ensuring(send(payload), Effect.logWarning(warning))
    })
}
