/**
 * The keys of the form `numbered`: a column's position, a space and its name. A record with plain names would drop a
 * repeated name, and move a numeric one to the front.
 */
import type { Form } from "./statement.ts"

/** The keys of a record in the given form. */
export const keysOf = (names: ReadonlyArray<string>, form: Form): ReadonlyArray<string> =>
  form === "numbered" ? names.map((name, at) => `${at} ${name}`) : names

/** The inverse of `keysOf`. */
export const namesOf = (keys: ReadonlyArray<string>, form: Form): ReadonlyArray<string> =>
  form === "numbered" ? keys.map((key) => key.slice(key.indexOf(" ") + 1)) : keys
