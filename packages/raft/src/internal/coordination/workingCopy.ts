/**
 * Copies a ref's value, so that an update function can mutate its argument without changing the node's state. The
 * snapshot codec makes the copy. `isMutated` returns true if the copy now encodes differently or has become invalid.
 */
import { isObject } from "../schema/ast/shape.ts"
import type { Codec } from "../schema/codec/parsers/uncheckedCodec.ts"
import * as StrictJson from "../schema/values/strictJson.ts"
import * as Registry from "../service/definition/registry.ts"
import { keyOf } from "../service/watch/queryKey.ts"
import * as PartCodec from "../state/snapshot/partCodec.ts"

interface WorkingCopy<A> {
  readonly value: A
  readonly isMutated: () => boolean
}

const codecs = new WeakMap<object, Codec>()

const codecOf = (ref: object): Codec | undefined => {
  const ast = Registry.clients.find(ref)?.queries["Get"]?.success.ast
  if (ast !== undefined && !codecs.has(ast)) codecs.set(ast, PartCodec.make(ast, "checked"))
  return ast && codecs.get(ast)
}

/** Returns the command that would write `value`, or undefined if the schema rejects the value. */
const writeOf = (ref: object, value: unknown): string | undefined => {
  try {
    return Registry.clients.find(ref)?.codecs.encodeCommand("Write", { name: "", after: "", value })
  } catch {
    return undefined
  }
}

const tracked = <A>(value: A, serialize: (value: A) => string, before = serialize(value)): WorkingCopy<A> => ({
  value,
  isMutated: () => {
    try {
      return serialize(value) !== before
    } catch {
      // Treat the value as mutated, so that the write runs and reports the encoding error.
      return true
    }
  }
})

/**
 * Returns a working copy of `value`. Uses the original instead if the ref is a mock, or if the value does not
 * round-trip. Some initial values do not round-trip.
 */
export const workingCopyOf = <A>(ref: object, value: A): WorkingCopy<A> => {
  if (!isObject(value)) return { value, isMutated: () => false }
  const codec = codecOf(ref)
  try {
    if (codec !== undefined) {
      const serialize = (each: A) => StrictJson.write(codec.encode(each))
      const text = serialize(value)
      // The cast is safe because the codec is derived from the schema of `A`.
      const copy = codec.decode(JSON.parse(text)) as A
      if (serialize(copy) !== text) return tracked(value, serialize, text)
      const { isMutated } = tracked(copy, serialize, text)
      // The snapshot codec drops some invalid content, such as a bad record key. So compare the `Write` commands too.
      return { value: copy, isMutated: () => isMutated() || writeOf(ref, copy) !== writeOf(ref, value) }
    }
  } catch {
    // Fall back to the original value, so that an update can still replace a value that cannot be encoded.
  }
  return tracked(value, (payload) => keyOf({ tag: "", payload }))
}
