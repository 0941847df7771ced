/** A property whose reads can be observed, and that otherwise behaves like a plain one. */
import { inspect } from "node:util"

export const withLazy = <A extends object, Key extends keyof A>(target: A, key: Key, get: () => A[Key]): A => {
  const set = (value: unknown) => void Object.defineProperty(target, key, { value, writable: true })
  const plain = (): unknown => Object.setPrototypeOf({ ...target }, Object.getPrototypeOf(target))
  Object.defineProperty(target, inspect.custom, { value: plain })
  return Object.defineProperty(target, key, { get, set, configurable: true, enumerable: true })
}
