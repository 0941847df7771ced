/** A 32-bit checksum of a row's index keys. It is never stored or sent, so it may change between releases. */
import type { Key } from "../sortedMap/keyOrder.ts"

const float = new Float64Array(1)
const words = new Int32Array(float.buffer)

const mix = (sum: number, word: number): number => {
  const product = Math.imul(sum ^ word, 0x9e3779b1)
  return (product ^ product >>> 15) + 1 | 0
}

const addPart = (sum: number, part: Key | undefined): number => {
  // NaN has several bit patterns.
  if (typeof part === "number" && !Number.isNaN(part)) {
    float[0] = part
    return mix(mix(mix(sum, -1), words[0] ?? 0), words[1] ?? 0)
  }
  const text = typeof part === "string" ? part : String(part)
  let mixed = mix(typeof part === "string" ? sum : mix(sum, -2), text.length)
  for (let at = 0; at < text.length; at++) mixed = mix(mixed, text.charCodeAt(at))
  return mixed
}

/** Extends a checksum by a row's positions in one index, without the primary key that ends each of them. */
export const addPositions = (sum: number, positions: ReadonlyArray<ReadonlyArray<Key>>): number => {
  let mixed = mix(sum, positions.length)
  for (const position of positions) {
    mixed = mix(mixed, position.length)
    for (let at = 0; at < position.length - 1; at++) mixed = addPart(mixed, position[at])
  }
  return mixed
}
