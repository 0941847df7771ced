/** Other JSON values that are like a given one. */

const isObject = (json: unknown): json is Readonly<Record<string, unknown>> =>
  typeof json === "object" && json !== null && !Array.isArray(json)

/** Replaces each text, number and boolean. */
export const replaceLeaves = (json: unknown, replace: (leaf: unknown) => unknown): unknown => {
  if (Array.isArray(json)) return json.map((member) => replaceLeaves(member, replace))
  if (!isObject(json)) return json === null ? json : replace(json)
  return Object.fromEntries(Object.entries(json).map(([name, member]) => [name, replaceLeaves(member, replace)]))
}

/** Simpler values for the whole of it. */
const simplerWhole = (json: unknown): ReadonlyArray<unknown> => {
  if (typeof json === "string") return ["", "a", json.slice(0, json.length / 2)]
  if (typeof json === "number") return [0, 1, 2, Math.trunc(json / 2), json - Math.sign(json)]
  if (json === true) return [false]
  if (Array.isArray(json)) return json.map((_, place) => json.toSpliced(place, 1))
  if (!isObject(json)) return []
  const entries = Object.entries(json)
  return entries.map((_, place) => Object.fromEntries(entries.toSpliced(place, 1)))
}

/** Every value that is simpler in one place. */
export function* simpler(json: unknown): Iterable<unknown> {
  for (const other of simplerWhole(json)) if (sizeOf(other) < sizeOf(json)) yield other
  if (Array.isArray(json)) {
    for (const [place, member] of json.entries()) {
      for (const other of simpler(member)) yield json.with(place, other)
    }
  } else if (isObject(json)) {
    for (const [name, member] of Object.entries(json)) {
      for (const other of simpler(member)) yield { ...json, [name]: other }
    }
  }
}

/** Orders values by how much there is to read. */
const sizeOf = (json: unknown): number =>
  typeof json === "number" ? Math.abs(json) : json === true ? 1 : json === false ? 0 : JSON.stringify(json).length
