/**
 * Writes JSON as text, and refuses what would be read back as something else.
 *
 * `JSON.stringify` writes -0 as 0 and NaN as null, leaves out undefined and functions, and writes whatever an object's
 * `toJSON` returns. A state that holds such values would not be the same after a restart.
 */

/**
 * Returns a text from which `JSON.parse` gives an equal value. If there is none, throws a `TypeError` with the path of
 * the fault.
 */
export const write = (json: unknown): string => {
  const found = inspect(json)
  if (found === "plain") return JSON.stringify(json)
  if (found === "negative zero") return writeExactly(json)
  throw new TypeError(`${found.path || "the value"} is ${found.what}, which JSON cannot represent`)
}

interface Fault {
  readonly path: string
  readonly what: string
}

type Found = "plain" | "negative zero" | Fault

const within = (name: string | number, { path, what }: Fault): Fault => {
  const own = typeof name === "number" ? `[${name}]` : name
  return { path: path === "" || path.startsWith("[") ? own + path : `${own}.${path}`, what }
}

/** Looks for values that `JSON.stringify` changes. */
export const inspect = (json: unknown): Found => {
  if (typeof json === "string" || typeof json === "boolean" || json === null) return "plain"
  if (typeof json === "number") {
    if (json !== 0) return Number.isFinite(json) ? "plain" : { path: "", what: String(json) }
    return Object.is(json, -0) ? "negative zero" : "plain"
  }
  if (Array.isArray(json)) return inspectArray(json)
  if (typeof json !== "object") return { path: "", what: json === undefined ? "undefined" : `a ${typeof json}` }
  return isPlainObject(json) ? inspectObject(json) : { path: "", what: `a ${json.constructor?.name ?? "class"}` }
}

const isPlainObject = (value: object): boolean => {
  const prototype: unknown = Object.getPrototypeOf(value)
  // The last test is for plain objects of another realm.
  return prototype === Object.prototype || prototype === null || Object.getPrototypeOf(prototype) === null
}

const inspectArray = (members: ReadonlyArray<unknown>): Found => {
  let result: Found = "plain"
  for (let place = 0; place < members.length; place++) {
    const found = inspect(members[place])
    if (found === "plain") continue
    if (found !== "negative zero") return within(place, found)
    result = found
  }
  return result
}

const inspectObject = (fields: object): Found => {
  let result: Found = "plain"
  for (const [name, field] of Object.entries(fields)) {
    const found = inspect(field)
    if (found === "plain") continue
    if (found !== "negative zero") return within(name, found)
    result = found
  }
  return result
}

/** Writes JSON in which -0 stays -0. */
const writeExactly = (json: unknown): string => {
  if (Object.is(json, -0)) return "-0"
  if (Array.isArray(json)) return `[${json.map(writeExactly).join(",")}]`
  if (typeof json !== "object" || json === null) return JSON.stringify(json)
  return `{${Object.entries(json).map(([name, field]) => `${JSON.stringify(name)}:${writeExactly(field)}`).join(",")}}`
}
