/** The `delta` of two values that are not objects. */
import { mix, mixNumber, mixText } from "../../primitives/mix.ts"

/** Stands for a value that does not exist. Its checksum is 0. */
export const absent = Symbol.for("effect-raft/absent")

/** A longer string is the sum of its blocks. Comparing a block is much faster than hashing it. */
const blockLength = 1024

const ofLongTexts = (before: string, after: string, path: number): number => {
  const ofBlock = (block: string, start: number) => block === "" ? 0 : mixText(mix(path, start), block)
  let sum = 0
  for (let start = 0; start < before.length || start < after.length; start += blockLength) {
    const old = before.slice(start, start + blockLength)
    const block = after.slice(start, start + blockLength)
    if (old !== block) sum = sum + ofBlock(block, start) - ofBlock(old, start) | 0
  }
  return sum
}

const isLongText = (value: unknown): value is string => typeof value === "string" && value.length > blockLength

export const ofPrimitive = (value: unknown, path: number): number => {
  if (typeof value === "number") return mixNumber(path, value)
  if (typeof value === "string") return isLongText(value) ? ofLongTexts("", value, path) : mixText(path, value)
  if (value === absent) return 0
  if (typeof value === "bigint") return mixText(mix(path, 3), String(value))
  return mix(path, value === true ? 4 : value === false ? 5 : value === null ? 6 : 7)
}

export const ofPrimitives = (before: unknown, after: unknown, path: number): number =>
  isLongText(before) && isLongText(after)
    ? ofLongTexts(before, after, path)
    : ofPrimitive(after, path) - ofPrimitive(before, path) | 0
