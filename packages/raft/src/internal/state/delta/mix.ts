/** A fast 32-bit hash of words, numbers and strings. It detects accidents, and resists no attack. */

export const mix = (hash: number, word: number): number => {
  const product = Math.imul(hash ^ word, 0x9e3779b1)
  const spread = Math.imul(product ^ product >>> 15, 0x85ebca6b)
  return (spread ^ spread >>> 13) + 1 | 0
}

export const mixText = (hash: number, text: string): number => {
  let mixed = hash
  for (let index = 0; index < text.length; index++) mixed = mix(mixed, text.charCodeAt(index))
  return mix(mixed, ~text.length)
}

const float = new DataView(new ArrayBuffer(8))

export const mixNumber = (hash: number, value: number): number => {
  float.setFloat64(0, value)
  // The bits of NaN depend on how it was computed.
  return Number.isNaN(value) ? mix(hash, -1) : mix(mix(hash, float.getInt32(0)), float.getInt32(4))
}
