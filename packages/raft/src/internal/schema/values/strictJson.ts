/**
 * Strict JSON serialization: rejects values that would not round-trip.
 *
 * `JSON.stringify` writes -0 as 0 and NaN as null, drops undefined and functions, and uses an object's `toJSON`. A
 * state with such values would differ after a restart.
 */
import * as Realms from "../../../shared/Realms.ts"

/**
 * Returns a string that `JSON.parse` turns back into an equal value. If there is none, throws a `TypeError` with the
 * path of the offending value.
 */
export const write = (json: unknown): string => {
  const found = inspect(json)
  if (found === "plain") return JSON.stringify(json)
  if (found === "negative zero") return writeExactly(json)
  throw new TypeError(`${found.path || "the value"} is ${found.what}, which JSON cannot represent`)
}

interface Problem {
  readonly path: string
  readonly what: string
}

type Inspection = "plain" | "negative zero" | Problem

const within = (name: string | number, { path, what }: Problem): Problem => {
  const own = typeof name === "number" ? `[${name}]` : name
  return { path: path === "" || path.startsWith("[") ? own + path : `${own}.${path}`, what }
}

/** Finds values that `JSON.stringify` would alter. */
const inspect = (json: unknown): Inspection => {
  if (typeof json === "string" || typeof json === "boolean" || json === null) return "plain"
  if (typeof json === "number") {
    if (json !== 0) return Number.isFinite(json) ? "plain" : { path: "", what: String(json) }
    return Object.is(json, -0) ? "negative zero" : "plain"
  }
  if (Array.isArray(json)) return inspectArray(json)
  if (typeof json !== "object") return { path: "", what: json === undefined ? "undefined" : `a ${typeof json}` }
  return Realms.isPlainObject(json) ? inspectObject(json) : { path: "", what: `a ${json.constructor?.name ?? "class"}` }
}

const inspectArray = (members: ReadonlyArray<unknown>): Inspection => {
  let result: Inspection = "plain"
  for (let index = 0; index < members.length; index++) {
    const found = inspect(members[index])
    if (found === "plain") continue
    if (found !== "negative zero") return within(index, found)
    result = found
  }
  return result
}

const inspectObject = (fields: Readonly<Record<string, unknown>>): Inspection => {
  let result: Inspection = "plain"
  // Unlike `Object.entries`, this loop allocates nothing. It also visits inherited fields, which JSON omits.
  for (const name in fields) {
    const found = Object.prototype.hasOwnProperty.call(fields, name) ? inspect(fields[name]) : "plain"
    if (found === "plain") continue
    if (found !== "negative zero") return within(name, found)
    result = found
  }
  return result
}

/** Serializes JSON, preserving -0. */
const writeExactly = (json: unknown): string => {
  if (Object.is(json, -0)) return "-0"
  if (Array.isArray(json)) return `[${json.map(writeExactly).join(",")}]`
  if (typeof json !== "object" || json === null) return JSON.stringify(json)
  return `{${Object.entries(json).map(([name, field]) => `${JSON.stringify(name)}:${writeExactly(field)}`).join(",")}}`
}

/** Sets an own field. A plain assignment to `__proto__` would change the prototype. */
export const setField = (fields: Record<string, unknown>, name: string, value: unknown): void => {
  if (name !== "__proto__") fields[name] = value
  else Object.defineProperty(fields, name, { value, configurable: true, enumerable: true, writable: true })
}
