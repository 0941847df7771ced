/**
 * A fast 32-bit hash of words, numbers and strings. It detects accidents, and resists no attack. Receipts store its
 * results, so a change needs a new `version` in `stateDelta.ts`.
 */

/** A hash to start from. A small number would collide with the small words that mark a value's type. */
export const seed = 0x2545f491

/** The words below this mark other types than a string. */
const firstLength = 16

export const mix = (hash: number, word: number): number => {
  const product = Math.imul(hash ^ word, 0x9e3779b1)
  const spread = Math.imul(product ^ product >>> 15, 0x85ebca6b)
  return (spread ^ spread >>> 13) + 1 | 0
}

export const mixText = (hash: number, text: string): number => {
  const { length } = text
  let mixed = mix(hash, length + firstLength)
  let index = 1
  for (; index < length; index += 2) mixed = mix(mixed, text.charCodeAt(index - 1) | text.charCodeAt(index) << 16)
  return index === length ? mix(mixed, text.charCodeAt(index - 1)) : mixed
}

const float = new DataView(new ArrayBuffer(8))

/** 0 and -0 have the same hash. */
export const mixNumber = (hash: number, value: number): number => {
  if ((value | 0) === value) return mix(mix(hash, 1), value)
  // The bits of NaN depend on how it was computed.
  if (Number.isNaN(value)) return mix(hash, 2)
  float.setFloat64(0, value)
  return mix(mix(hash, float.getInt32(0)), float.getInt32(4))
}
