/**
 * The log encoding of a command, version 1:
 *
 *     0xDB · version · flags · base · statement count · per statement: flags · SQL · parameters · time · seed · digest
 *
 * The first two bytes are never the start of valid UTF-8.
 */
import type { Command, Form, Step, Value } from "./statement.ts"
import { Reader, type Writer, written } from "./valueCodec.ts"

const magic = 0xdb
const version = 1

const forms: ReadonlyArray<Form> = ["rows", "values", "raw"]

/** Statement flags. The two lowest bits hold the form. */
const [hasBigints, hasDigest] = [4, 8] as const

/** Command flag. */
const ignoresKeys = 1

export const encode = ({ base, ignoresForeignKeys, steps }: Command): Uint8Array<ArrayBuffer> =>
  written((writer) => {
    writer.byte(magic)
    writer.byte(version)
    writer.byte(ignoresForeignKeys ? ignoresKeys : 0)
    writer.natural(base)
    writer.natural(steps.length)
    for (const step of steps) writeStep(writer, step)
  }).slice()

export const writeStep = (writer: Writer, { at, bigints, form, params, resultDigest, seed, sql }: Step): void => {
  writer.byte(forms.indexOf(form) + (bigints ? hasBigints : 0) + (resultDigest === undefined ? 0 : hasDigest))
  writer.text(sql)
  writer.natural(params.length)
  for (const param of params) writer.value(param)
  writer.natural(Math.max(0, Math.floor(at)))
  writer.text(seed)
  if (resultDigest !== undefined) writer.text(resultDigest)
}

/** Whether the header is that of a command that this version supports. */
export const isSupported = (bytes: Uint8Array): boolean =>
  bytes[0] === magic && bytes[1] === version && (bytes[2] ?? 255) <= ignoresKeys

/** Returns undefined for a newer format. Throws a `RangeError` if the bytes are not a command. */
export const decode = (bytes: Uint8Array): Command | undefined => {
  const reader = new Reader(bytes)
  if (reader.byte() !== magic) throw new RangeError("the bytes are not an @effect-raft/sql command")
  if (reader.byte() !== version) return undefined
  const flags = reader.byte()
  if (flags > ignoresKeys) return undefined
  const base = reader.natural()
  const steps = reader.list(readStep)
  return { base, ignoresForeignKeys: flags === ignoresKeys, steps }
}

const readValue = (reader: Reader): Value => reader.value()

export const readStep = (reader: Reader): Step => {
  const flags = reader.byte()
  const sql = reader.text()
  const params = reader.list(readValue)
  const [at, seed] = [reader.natural(), reader.text()]
  const resultDigest = (flags & hasDigest) === 0 ? undefined : reader.text()
  return { form: forms[flags & 3] ?? "rows", bigints: (flags & hasBigints) !== 0, sql, params, at, seed, resultDigest }
}
