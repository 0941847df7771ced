/** Resolves named and numbered parameters, so that each statement has a plain list of values. */
import * as Realms from "effect-raft/shared/Realms"
import { tokensOf } from "./scanner.ts"
import type { Tokens } from "./script.ts"

/** A parameter in the SQL. `index` is its number in the whole string, from 0. */
export interface Slot {
  readonly index: number
  /** Its name with the prefix, such as `:id`. */
  readonly name: string | undefined
}

const isParameter = (word: string): boolean => /^(?:\?|[:@$].)/.test(word)

/**
 * Numbers the parameters of a SQL string across its statements, as SQLite does within one statement. `$2` refers to the
 * second parameter of the whole string.
 */
export class Numbering {
  readonly #named = new Map<string, number>()
  count = 0

  /**
   * Renumbers a statement's parameters from 1. Returns the new SQL, and one slot for each distinct parameter. A
   * repeated parameter keeps one number, so that SQLite can match equal expressions, as in `ORDER BY`.
   */
  next(sql: string, tokens: Tokens): { readonly sql: string; readonly slots: ReadonlyArray<Slot> } {
    const slots: Array<Slot> = []
    const numbers = new Map<string | number, number>()
    let text = ""
    let from = tokens[0]?.start ?? 0
    for (const { end, start, word } of tokens) {
      if (!isParameter(word)) continue
      const slot = this.#slotOf(sql.slice(start, end))
      const key = slot.name ?? slot.index
      if (!numbers.has(key)) numbers.set(key, slots.push(slot))
      text += sql.slice(from, start) + (word === "?" ? word : `?${numbers.get(key)}`)
      from = end
    }
    return { sql: text + sql.slice(from, tokens.at(-1)?.end), slots }
  }

  #slotOf(parameter: string): Slot {
    const name = parameter.startsWith("?") ? undefined : parameter
    const isNumbered = /^[?$][1-9]\d*$/.test(parameter)
    const index = isNumbered ? Number(parameter.slice(1)) - 1 : this.#named.get(parameter) ?? this.count
    if (name !== undefined) this.#named.set(name, index)
    this.count = Math.max(this.count, index + 1)
    return { index, name }
  }
}

/** Whether the SQL has no parameters, and the only value is an empty object of named parameters. */
export const bindsNothing = (sql: string, params: ReadonlyArray<unknown>): boolean =>
  params.length === 1 && Realms.isPlainObject(params[0]) && Object.keys(params[0]).length === 0 &&
  !tokensOf(sql).some(({ word }) => isParameter(word))

/** The error for a parameter without a value, which SQLite would bind as NULL. */
export const noValueFor = ({ index, name }: Slot): string =>
  `parameter ${name ?? index + 1} has no value. To bind NULL, pass null`

const absent = Symbol()

/**
 * Returns the value of each slot, or an error message. As in `node:sqlite`, a leading object supplies the named
 * parameters, with or without their prefix.
 */
export const bind = (
  slots: ReadonlyArray<Slot>,
  params: ReadonlyArray<unknown>
): ((slot: Slot) => unknown) | string => {
  const [first] = params
  const names = new Set(slots.flatMap(({ name }) => name === undefined ? [] : [name, name.slice(1)]))
  const named = names.size > 0 && Realms.isPlainObject(first) ? first : undefined
  const unknown = Object.keys(named ?? {}).find((key) => !names.has(key))
  if (unknown !== undefined) return `the SQL has no parameter named ${unknown}`
  const taken = new Map(
    slots.flatMap(({ index, name }) => named !== undefined && name !== undefined ? [[index, name]] : [])
  )
  const count = slots.reduce((max, { index }) => Math.max(max, index + 1), 0)
  const positional = new Map<number, unknown>()
  let index = 0
  for (const value of params.slice(named === undefined ? 0 : 1)) {
    while (taken.has(index)) index++
    if (index >= count) return `the SQL has ${count} parameters, but got more values`
    positional.set(index++, value)
  }
  // `?1` may refer to a named parameter.
  const valueOf = ({ index, name = taken.get(index) }: Slot) => {
    if (named === undefined || name === undefined) return positional.has(index) ? positional.get(index) : absent
    const key = [name, name.slice(1)].find((each) => Object.hasOwn(named, each))
    return key === undefined ? absent : named[key]
  }
  const missing = slots.find((slot) => valueOf(slot) === absent)
  return missing === undefined ? valueOf : noValueFor(missing)
}
