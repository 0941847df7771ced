/**
 * Estimates how much memory a reply takes.
 *
 * Replies are values of the program, of any size. A node keeps some of them for those who ask later, and must know when
 * to let go of them. It weighs the reply of every command. So of many objects it looks at some, and takes these for the
 * average.
 */

/** A number, or anything else that has no parts. */
const plain = 8

/** An object, an array or a text, without what it holds. */
const shell = 32

/** At about how many objects `weightOf` looks. */
const mostObjects = 4096

const isObject = (value: unknown): value is object => typeof value === "object" && value !== null

/** Adds up a plain object without further objects in it: most replies. Returns undefined for all others. */
const weightOfFlat = (value: object): number | undefined => {
  if (!isPlain(value)) return undefined
  let sum = shell
  // Three times as quick as `Object.values`.
  for (const name in value) {
    const part = value[name]
    if (isObject(part)) return undefined
    sum += typeof part === "string" ? shell + part.length : plain
  }
  return sum
}

const isPlain = (value: object): value is Readonly<Record<string, unknown>> =>
  // Quicker: other objects are weighed alike.
  Object.getPrototypeOf(value) === Object.prototype

const partsOf = (value: object): ReadonlyArray<unknown> => {
  // Quicker: `Object.values` would copy it.
  if (Array.isArray(value)) return value
  return value instanceof Map || value instanceof Set ? [...value] : Object.values(value)
}

const weightOfObject = (value: object, most: number): number => {
  if (ArrayBuffer.isView(value) || value instanceof ArrayBuffer) return shell + value.byteLength
  let objects: Array<object> | undefined
  let sum = shell
  for (const part of partsOf(value)) {
    if (isObject(part)) (objects ??= []).push(part)
    else sum += typeof part === "string" ? shell + part.length : plain
  }
  if (objects === undefined) return sum
  // An object may contain itself. So each level has less to look at than the one above it.
  // Quicker: no object is looked at twice.
  const count = Math.min(objects.length, Math.ceil(Math.sqrt(most)))
  const share = Math.floor((most - 1) / count)
  if (share <= 0) return sum + shell * objects.length
  let seen = 0
  for (let place = 0; place < count; place++) {
    const object = objects[Math.floor(place * objects.length / count)]
    if (object !== undefined) seen += weightOfObject(object, share)
  }
  return sum + seen * objects.length / count
}

/** Returns about how many bytes a value takes. A letter counts as one, although some take two. */
export const weightOf = (value: unknown): number => {
  if (typeof value === "string") return shell + value.length
  // Untested: what follows would throw, and say nearly the same.
  if (!isObject(value)) return plain
  try {
    return weightOfFlat(value) ?? weightOfObject(value, mostObjects)
  } catch {
    // Reading a property can run code of the program.
    return shell
  }
}
