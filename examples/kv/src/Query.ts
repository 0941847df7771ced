/**
 * Parses query parameters. Unknown parameters are rejected. Otherwise a typo, such as `expect=7` for `expected=7`,
 * would silently skip the precondition of a membership change.
 */
import { Result } from "effect"
import { Buffer } from "node:buffer"
import * as Reply from "./Reply.ts"

export type Query = ReadonlyMap<string, string>

type Parsed<A> = Result.Result<A, Reply.Reply>

export const reject = (detail: string) => Result.fail(Reply.badRequest(detail))

/** Decodes percent-encoded UTF-8; undefined if it is invalid. */
export const decode = (encoded: string): string | undefined => {
  if (!encoded.includes("%")) return encoded
  try {
    return decodeURIComponent(encoded)
  } catch {
    return undefined
  }
}

/** Parses a query string. Only the parameters in `known` are allowed, each at most once. */
export const parse = (text: string, known: ReadonlyArray<string>): Parsed<Query> =>
  Result.gen(function*() {
    const query = new Map<string, string>()
    for (const part of text === "" ? [] : text.split("&")) {
      const end = part.includes("=") ? part.indexOf("=") : part.length
      const name = decode(part.slice(0, end))
      const value = decode(part.slice(end + 1).replaceAll("+", " "))
      if (name === undefined || value === undefined) return yield* reject(`${part} is not percent-encoded UTF-8`)
      if (!known.includes(name)) return yield* reject(unknown(name, known))
      if (query.has(name)) return yield* reject(`the parameter ${name} is given twice`)
      query.set(name, value)
    }
    return query
  })

const unknown = (name: string, known: ReadonlyArray<string>): string =>
  `unknown parameter ${JSON.stringify(name)}${known.length === 0 ? "" : `: use ${known.join(", ")}`}`

/** A non-negative integer; undefined if the parameter is absent. */
export const numberOf = (query: Query, name: string): Parsed<number | undefined> => {
  const text = query.get(name)
  if (text === undefined) return Result.succeed(undefined)
  return /^\d{1,15}$/.test(text)
    ? Result.succeed(Number(text))
    : reject(`${name} must be a non-negative integer, not ${text}`)
}

/** A string of at most `maxBytes`; empty if the parameter is absent. */
export const textOf = (query: Query, name: string, maxBytes: number): Parsed<string> => {
  const text = query.get(name) ?? ""
  return Buffer.byteLength(text) > maxBytes ? Result.fail(Reply.tooLarge(name, maxBytes)) : Result.succeed(text)
}
