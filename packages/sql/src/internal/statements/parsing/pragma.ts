/** Parses `PRAGMA` statements. */
import { type Token, unquoted } from "./scanner.ts"

export interface Pragma {
  readonly name: string
  /** The value after `=` or in parentheses, in lower case. */
  readonly argument: string | undefined
}

/** Returns undefined if the tokens are another kind of statement. */
export const pragmaOf = (tokens: ReadonlyArray<Token>): Pragma | undefined => {
  if (tokens[0]?.word !== "pragma") return undefined
  const [name, opener, ...rest] = tokens.slice(tokens[2]?.word === "." ? 3 : 1)
  const end = rest.findIndex(({ word }) => word === ")" || word === ";")
  const argument = (end < 0 ? rest : rest.slice(0, end)).map(unquoted).join("")
  return { name: unquoted(name), argument: opener?.word === "=" || opener?.word === "(" ? argument : undefined }
}

/** Pragmas whose argument selects what to report. The argument of any other pragma changes something. */
const reports = /^(?:foreign_key_(?:check|list)|index_(?:x?info|list)|(?:integrity|quick)_check|table_(?:x?info|list))$/

/** Whether the pragma changes a setting or a stored value. */
export const isAssignment = ({ argument, name }: Pragma): boolean => argument !== undefined && !reports.test(name)

/**
 * Whether members read a pragma's argument as true. It differs from `isOnInSqlite` for rare spellings, but logged
 * commands depend on it, so a change needs a new format version.
 */
export const isOn = (argument: string): boolean => /^(?:on|yes|true|\+?0*[1-9]\d*)$/i.test(argument)

/**
 * Whether SQLite reads a pragma's argument as true. SQLite parses a number as a 32-bit integer and tests its lowest
 * byte. SQLite 3.54 tests all of them, so it differs for multiples of 256.
 */
export const isOnInSqlite = (tokens: ReadonlyArray<Token>): boolean => {
  // Drop an unquoted plus sign and read `==` as `=`, as SQLite's parser does.
  const parsed = tokens.filter(({ word }, at) => word !== "+" && !(word === "=" && tokens[at - 1]?.word === "="))
  const argument = pragmaOf(parsed)?.argument ?? ""
  const integer = Number(/^(?:0x[\da-f]+|\d+)/.exec(argument)?.[0] ?? 0)
  return ["on", "yes", "true"].includes(argument) || integer < 2 ** 31 && integer % 256 !== 0
}

/**
 * SQLite's grammar for a pragma, with one character per token: `n` is a number, and `w` is a word or a string. The
 * scanner splits a number at its point and at its exponent's sign. The token before that sign is written `e`, so
 * `1.5e-3` becomes `n.e-n`.
 */
const value = String.raw`(?:w|[+-]?(?:n\.|n?\.?(?:n|e[+-]n)))`
const grammar = new RegExp(String.raw`^ww(?:\.w)?(?:==?${value}|\(${value}\))?;*$`)

const shapeOf = ({ word }: Token, at: number, tokens: ReadonlyArray<Token>): string => {
  const isNumeric = /^\d/.test(word) || tokens[at - 1]?.word === "." && /^e\d*$/.test(word)
  if (isNumeric) return /^\d*e$/.test(word) ? "e" : "n"
  return /^(?:[a-z_]|(['"`])[^]*\1$|\[[^]*\]$)/.test(word) ? "w" : word
}

/**
 * Like `pragmaOf`, but returns undefined for a syntax error. Use it for pragmas that might not reach SQLite, because
 * nothing else checks their syntax. With `pragmaOf`, a missing semicolon would silently drop the next statement.
 */
export const wellFormedPragmaOf = (tokens: ReadonlyArray<Token>): Pragma | undefined => {
  const pragma = pragmaOf(tokens)
  return pragma !== undefined && grammar.test(tokens.map(shapeOf).join("")) ? pragma : undefined
}
