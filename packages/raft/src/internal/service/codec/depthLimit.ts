/**
 * Bounds how deeply the values of a schema are nested.
 *
 * Each level takes some of the stack when a value is checked, written and read. How much stack there is differs between
 * nodes, and so would the command at which they fail. The bound is far below that, and the same on every node.
 */
import { isCollection } from "./isCollection.ts"

const maxLevels = 1000

export const tooDeep = `it is nested more than ${maxLevels} levels deep, or contains itself`

/** Tells whether a value has more levels than the bound. It uses no stack. */
export const isTooDeep = (value: unknown): boolean => {
  const path: Array<Iterator<unknown>> = []
  let current = childrenOf(value)
  while (current !== undefined) {
    const { done, value: child } = current.next()
    if (done === true) {
      current = path.pop()
      continue
    }
    const below = childrenOf(child)
    if (below === undefined) continue
    if (path.push(current) >= maxLevels) return true
    current = below
  }
  return false
}

const childrenOf = (value: unknown): Iterator<unknown> | undefined => {
  if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) return undefined
  const members: Iterable<unknown> = isCollection(value) ? value : Object.values(value)
  return members[Symbol.iterator]()
}
