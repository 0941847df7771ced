/**
 * Limits the nesting depth of values.
 *
 * Comparing, hashing and serializing use stack space for each level. Stack size differs between nodes, so they would
 * overflow on different commands. This limit fits Node's default stack, and is the same on every node. Parsers would
 * need more; see `stackSafe.ts`.
 */
import { isCollection } from "./isCollection.ts"

const maxLevels = 1000

export const tooDeep = `it is nested more than ${maxLevels} levels deep, or contains itself`

/** Returns whether a value exceeds the depth limit. Iterative, so it cannot overflow the stack. */
export const isTooDeep = (value: unknown): boolean => {
  const path: Array<Iterator<unknown>> = []
  let current = childrenOf(value)
  while (current !== undefined) {
    const { done, value: child } = current.next()
    if (done === true) {
      current = path.pop()
      continue
    }
    const grandchildren = childrenOf(child)
    if (grandchildren === undefined) continue
    if (path.push(current) >= maxLevels) return true
    current = grandchildren
  }
  return false
}

const childrenOf = (value: unknown): Iterator<unknown> | undefined => {
  if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) return undefined
  const members: Iterable<unknown> = isCollection(value) ? value : Object.values(value)
  return members[Symbol.iterator]()
}
