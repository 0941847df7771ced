/** Converts, compares and prints single values of two versions of a schema. */
import * as DateTime from "effect/DateTime"
import { memoize } from "effect/Function"
import * as Predicate from "effect/Predicate"
import * as Redacted from "effect/Redacted"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import { tryOr } from "../../primitives/resourceErrors.ts"
import * as Placeholders from "../../reporting/placeholders.ts"
import { isObject } from "../../schema/ast/shape.ts"
import * as RedactedJson from "../../schema/codec/parsers/redactedJson.ts"
import { lossless } from "../../schema/codec/parsers/uncheckedCodec.ts"
import * as StateHash from "../../state/hash/stateHash.ts"

type AST = SchemaAST.AST

export type Typed = readonly [ast: AST, value: unknown]

/** A value is encoded as a field, because its schema may omit it or supply a default. */
const fieldOf = memoize((type: AST) => {
  const ast = new SchemaAST.Objects([new SchemaAST.PropertySignature("value", type)], [])
  return { ast, ...lossless(Schema.make<Schema.Codec<unknown, unknown>>(ast)), hash: StateHash.make(ast) }
})

const wrap = (ast: AST, value: unknown) => value === undefined && SchemaAST.isOptional(ast) ? {} : { value }

/** Throws if `to` cannot read what `from` stores. An object is copied, because a handler may change it in place. */
export const convert = (from: AST, to: AST, value: unknown): unknown =>
  from === to && !isObject(value) ? value : Object(fieldOf(to).decode(fieldOf(from).encode(wrap(from, value)))).value

/** The value of a field that a stored struct lacks. Throws if the field is required. */
export const defaultOf = (ast: AST): unknown => Object(fieldOf(ast).decode({})).value

const isUtc = (value: unknown): value is DateTime.Utc => DateTime.isDateTime(value) && DateTime.isUtc(value)

/** A quick test for the most common values, which needs no schema. */
export const isIdentical = (one: unknown, other: unknown): boolean =>
  Object.is(one, other) ||
  (isUtc(one) && isUtc(other) && DateTime.toEpochMillis(one) === DateTime.toEpochMillis(other))

/** Whether the divergence check takes two values to be equal. */
export const isSame = (ast: AST, one: unknown, other: unknown): boolean => {
  const hash = (value: unknown) => String([...fieldOf(ast).hash({ value })].at(-1))
  return Object.is(one, other) || (isObject(one) && isObject(other) && hash(one) === hash(other))
}

/** A text that is equal for equal values of two schemas. It reveals secrets, so it must not be printed. */
export const textOf = ([ast, value]: Typed): string => {
  if (!isObject(value)) return `${typeof value} ${String(value)}`
  if (value instanceof Date) return `date ${value.getTime()}`
  if (isUtc(value)) return `date ${DateTime.toEpochMillis(value)}`
  return tryOr(() => JSON.stringify(fieldOf(ast).encode({ value })), "unencodable")
}

/** A field that is `undefined` if it is present. */
export const noValue = (isPresent: boolean): Typed => [isPresent ? SchemaAST.undefined : SchemaAST.never, undefined]

export const show = ([ast, value]: Typed): string => {
  if (value === undefined) return ast._tag === "Undefined" ? "undefined" : "nothing"
  if (Object.is(value, -0) && !RedactedJson.hasSecret(ast)) return "-0"
  return tryOr(
    () => JSON.stringify(Object(RedactedJson.encode(fieldOf(ast), { value })).value) ?? "nothing",
    "(unprintable)"
  )
}

/** Prints both values. A secret of either version is hidden in both. */
export const showBoth = (was: Typed, is: Typed): readonly [string, string] => {
  const print = (own: Typed, [other]: Typed) =>
    own[1] !== undefined && RedactedJson.hasSecret(other) && !RedactedJson.hasSecret(own[0])
      ? Placeholders.secret
      : show(own)
  return [print(was, is), print(is, was)]
}

/** The forms in which a text may quote the `Redacted` values. A list of sources is read only once. */
const secretsIn = memoize((sources: ReadonlyArray<Typed>): ReadonlyArray<string> => {
  const forms: Array<string> = []
  const visit = (value: unknown, isSecret: boolean): void => {
    if (Redacted.isRedacted(value)) return visit(Redacted.value(value), true)
    if (ArrayBuffer.isView(value)) return
    if (isObject(value)) {
      for (const part of Predicate.isIterable(value) ? value : Object.values(value)) visit(part, isSecret)
    } else if (isSecret && value !== "") forms.push(String(value), JSON.stringify(String(value)).slice(1, -1))
  }
  for (const [ast, value] of sources) if (RedactedJson.hasSecret(ast)) visit(value, false)
  return forms
})

/** Hides the `Redacted` values of `sources` in a text, because a handler may have unwrapped and quoted them. */
export const withoutSecrets = (text: string, sources: ReadonlyArray<Typed>): string =>
  [...new Set(secretsIn(sources).filter((form) => text.includes(form)))]
    .toSorted((one, other) => other.length - one.length)
    .reduce((parts, secret) => parts.flatMap((part) => part.split(secret)), text.split(Placeholders.secret))
    .join(Placeholders.secret)
