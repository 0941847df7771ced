/**
 * Checks the value that a caller passes as a command.
 *
 * The compiler misses the `any` of `JSON.parse`, and a byte array whose buffer has moved to a worker. Unchecked, such a
 * value would become an empty command, or corrupt the buffer that it shares with the other commands of its batch.
 */
import { isByteView } from "../../shared/Bytes.ts"
import * as Text from "../../shared/Text.ts"

const invalid = (problem: string): TypeError =>
  new TypeError(`a command must be a string or a Uint8Array, but ${problem}`)

const isByte = (item: unknown): boolean => typeof item === "number" && item === (item & 0xff)

/** A view that has lost its memory looks empty, but copying it throws. */
const hasMemory = (view: Uint8Array): boolean => {
  if (view.length > 0) return true
  try {
    new Uint8Array(0).set(view)
    return true
  } catch {
    return false
  }
}

/**
 * Returns the command as a string or a `Uint8Array`, which may share the caller's memory. Throws a `TypeError` for a
 * value that is neither text nor bytes, so call it inside the caller's effect.
 */
export const check = (command: unknown): Uint8Array | string => {
  if (typeof command === "string") return command
  if (isByteView(command)) {
    if (!hasMemory(command)) throw invalid("its buffer has been transferred or has shrunk")
    return Text.toInstance(command)
  }
  if (!Array.isArray(command)) {
    throw invalid(`its type is ${Object.prototype.toString.call(command).slice("[object ".length, -1)}`)
  }
  const offset = command.findIndex((item) => !isByte(item))
  if (offset >= 0) throw invalid(`it is an array whose item ${offset} is not a byte`)
  return Uint8Array.from(command)
}
