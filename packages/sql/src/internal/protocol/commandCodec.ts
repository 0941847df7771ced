/**
 * The format of a command in the log, version 1:
 *
 *   0xDB · version · flags · base · number of statements · for each: flags · text · parameters · time · seed · digest
 *
 * No text begins with the first two bytes.
 */
import type { Command, Form, Step, Value } from "./statement.ts"
import { Reader, type Writer, written } from "./valueCodec.ts"

const magic = 0xdb
const version = 1

const forms: ReadonlyArray<Form> = ["rows", "values", "raw"]

/** Bits in the flags of a statement. The two lowest ones are its form. */
const [hasBigints, hasDigest] = [4, 8] as const

/** A bit in the flags of a command. */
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

export const writeStep = (writer: Writer, { at, bigints, form, params, saw, seed, sql }: Step): void => {
  writer.byte(forms.indexOf(form) + (bigints ? hasBigints : 0) + (saw === undefined ? 0 : hasDigest))
  writer.text(sql)
  writer.natural(params.length)
  for (const param of params) writer.value(param)
  writer.natural(Math.max(0, Math.floor(at)))
  writer.text(seed)
  if (saw !== undefined) writer.text(saw)
}

/** Whether the first bytes are those of a command that this release knows. */
export const isKnown = (bytes: Uint8Array): boolean =>
  bytes[0] === magic && bytes[1] === version && (bytes[2] ?? 255) <= ignoresKeys

/** Returns undefined for the format of a later release. Throws a `RangeError` if the bytes are no command. */
export const decode = (bytes: Uint8Array): Command | undefined => {
  const reader = new Reader(bytes)
  if (reader.byte() !== magic) throw new RangeError("these bytes are no command of @effect-raft/sql")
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
  const saw = (flags & hasDigest) === 0 ? undefined : reader.text()
  return { form: forms[flags & 3] ?? "rows", bigints: (flags & hasBigints) !== 0, sql, params, at, seed, saw }
}
