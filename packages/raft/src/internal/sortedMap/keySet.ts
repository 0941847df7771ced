/** Tests whether a key is one of many, as when a large part of a table expires. */
import { type Key, textOf } from "./keyOrder.ts"

type Has<A> = (key: A) => boolean

/** A smaller `Set` fits into the CPU's cache, and is faster. */
const minCount = 30_000

/** V8 hashes a string once and remembers the result, so a `Set` is faster for longer keys. */
const maxLength = 64

/** How far a string may lie from its own slot. Only keys that were chosen to collide get that far. */
const maxDistance = 256

const mix = (hash: number, units: number): number => {
  const product = Math.imul(hash ^ units, 0x9e3779b1)
  return product ^ product >>> 15
}

/** Takes two code units at a time. */
export const hashOf = (text: string): number => {
  let hash = text.length
  let at = 0
  for (; at + 1 < text.length; at += 2) hash = mix(hash, text.charCodeAt(at) | text.charCodeAt(at + 1) << 16)
  return mix(hash, at < text.length ? text.charCodeAt(at) : 0)
}

/**
 * A hash table with linear probing. Returns undefined if too many strings collide.
 *
 * A large `Set` of strings mostly waits for memory, because it reads the other strings of a bucket. Here a slot is two
 * adjacent numbers: a hash, and the position of its string counted from 1. A lookup reads only a string that matches.
 */
export const flatSetOf = (texts: ReadonlyArray<string>): Has<string> | undefined => {
  const slots = new Int32Array(4 * 2 ** Math.ceil(Math.log2(texts.length + 1)))
  const slotAt = (hash: number, distance: number) => (2 * (hash + distance)) & (slots.length - 1)
  // Hashing in a loop of its own lets the CPU overlap the waits for the strings.
  const hashes = new Int32Array(texts.map(hashOf))
  for (let index = 0; index < hashes.length; index++) {
    const hash = hashes[index] ?? 0
    let distance = 0
    while (slots[slotAt(hash, distance) + 1] !== 0) if (++distance > maxDistance) return undefined
    slots[slotAt(hash, distance)] = hash
    slots[slotAt(hash, distance) + 1] = index + 1
  }
  return (text) => {
    const hash = hashOf(text)
    for (let distance = 0; distance <= maxDistance; distance++) {
      const slot = slotAt(hash, distance)
      const position = slots[slot + 1] ?? 0
      if (position === 0) return false
      if (slots[slot] === hash && texts[position - 1] === text) return true
    }
    return false
  }
}

const isShortText = (key: Key): key is string => typeof key === "string" && key.length <= maxLength

/** Returns a constant-time test for whether a key equals one of these. */
export const membershipOf = (keys: ReadonlyArray<Key>): Has<Key> => {
  const hasText = keys.length >= minCount && keys.every(isShortText) ? flatSetOf(keys) : undefined
  if (hasText !== undefined) return (key) => isShortText(key) && hasText(key)
  const idOf = keys.some((key) => typeof key === "object") ? textOf : (key: Key) => key
  const ids = new Set<Key>(keys.map(idOf))
  return (key) => ids.has(idOf(key))
}
