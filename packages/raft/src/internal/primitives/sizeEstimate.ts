/**
 * Estimates the memory size of a reply.
 *
 * Replies are application values of any size. A node caches replies for later requests, and needs their size to decide
 * when to evict them. The estimate runs for every command, so it samples large collections and extrapolates.
 */

/** The size of a number or other primitive, in bytes. */
const primitiveBytes = 8

/** The overhead of an object, array or string, excluding its contents, in bytes. */
const overheadBytes = 32

/** The approximate maximum number of objects that one estimate visits. */
const maxObjects = 4096

const isObject = (value: unknown): value is object => typeof value === "object" && value !== null

/** Fast path for a plain object without nested objects, which covers most replies. Otherwise returns undefined. */
const weightOfFlat = (value: object): number | undefined => {
  if (!isPlain(value)) return undefined
  let sum = overheadBytes
  // `for...in` is three times as fast as `Object.values`.
  for (const name in value) {
    const part = value[name]
    if (isObject(part)) return undefined
    sum += typeof part === "string" ? overheadBytes + part.length : primitiveBytes
  }
  return sum
}

const isPlain = (value: object): value is Readonly<Record<string, unknown>> =>
  // Optimization: this test only selects a fast path, and does not affect the estimate.
  Object.getPrototypeOf(value) === Object.prototype

const partsOf = (value: object): ReadonlyArray<unknown> => {
  // Optimization: return an array directly, because `Object.values` would copy it.
  if (Array.isArray(value)) return value
  return value instanceof Map || value instanceof Set ? [...value] : Object.values(value)
}

const weightOfObject = (value: object, budget: number): number => {
  if (ArrayBuffer.isView(value) || value instanceof ArrayBuffer) return overheadBytes + value.byteLength
  let objects: Array<object> | undefined
  let sum = overheadBytes
  for (const part of partsOf(value)) {
    if (isObject(part)) (objects ??= []).push(part)
    else sum += typeof part === "string" ? overheadBytes + part.length : primitiveBytes
  }
  if (objects === undefined) return sum
  // An object may be cyclic, so each level gets a smaller budget than its parent.
  // Optimization: capping the count at `objects.length` avoids sampling an object twice.
  const count = Math.min(objects.length, Math.ceil(Math.sqrt(budget)))
  const share = Math.floor((budget - 1) / count)
  if (share <= 0) return sum + overheadBytes * objects.length
  let sampled = 0
  for (let index = 0; index < count; index++) {
    const object = objects[Math.floor(index * objects.length / count)]
    if (object !== undefined) sampled += weightOfObject(object, share)
  }
  return sum + sampled * objects.length / count
}

/** Estimates the size of a value in bytes. Each character counts as one byte, although some take two. */
export const weightOf = (value: unknown): number => {
  if (typeof value === "string") return overheadBytes + value.length
  // Untested: without this check, the code below would return nearly the same estimate.
  if (!isObject(value)) return primitiveBytes
  try {
    return weightOfFlat(value) ?? weightOfObject(value, maxObjects)
  } catch {
    // Use a minimal estimate if the application's getter or proxy throws.
    return overheadBytes
  }
}
