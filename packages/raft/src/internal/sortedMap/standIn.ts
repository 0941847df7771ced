/**
 * A stand-in for a sorted map or a table, which reports the rows that a watched query reads.
 *
 * A read of one key, or of one prefix of the keys or of an index, is reported as that part. Any other use is reported
 * as a read of the whole map, so a function that ignores stand-ins is slow but correct.
 */
import { type Key, textOf } from "./keyOrder.ts"

/** Receives the name of the part that was read, or undefined for the whole map. */
export type OnRead = (part: string | undefined) => void

interface Source<M> {
  readonly map: M
  readonly onRead: OnRead
}

/** The symbol is global, because a query may use another copy of this package than its node. */
const source = Symbol.for("effect-raft/StandIn")

/** The cast is safe: only `make` provides this property. */
const sourceOf = <M extends object>(self: M) => (self as { readonly [source]?: Source<M> })[source]

export const keyPart = (key: Key): string => `=${textOf(key)}`

/** Without an index, it is a prefix of the map's own keys. */
export const prefixPart = (index: string | undefined, prefix: ReadonlyArray<Key>): string =>
  `/${index === undefined ? "" : textOf(index)}${textOf(prefix)}`

/** An invalid key throws or not, depending on the other keys of the map. */
const isKey = (key: unknown): boolean =>
  Array.isArray(key) ? key.every(isKey) : ["string", "number", "boolean", "bigint"].includes(typeof key)

export const make = <M extends object>(map: M, onRead: OnRead): M => {
  const standIn: M = new Proxy(map, {
    get: (_, name) => {
      if (name === source) return { map, onRead }
      const value: unknown = Reflect.get(map, name)
      if (name === "pipe" || name === "constructor") return value
      onRead(undefined)
      if (typeof value !== "function") return value
      // A proxy has no private fields.
      return (...args: ReadonlyArray<unknown>) => {
        const result: unknown = Reflect.apply(value, map, args)
        return result === map ? standIn : result
      }
    },
    getOwnPropertyDescriptor: (_, name) => {
      onRead(undefined)
      return Reflect.getOwnPropertyDescriptor(map, name)
    }
  })
  return standIn
}

/** Returns the map from which to read any rows. */
export const forAll = <M extends object>(self: M): M => {
  const found = sourceOf(self)
  found?.onRead(undefined)
  return found?.map ?? self
}

/** Returns the map in which to look up one key. */
export const forKey = <M extends object>(self: M, key: Key): M => {
  const found = sourceOf(self)
  if (found === undefined || !isKey(key)) return self
  found.onRead(keyPart(key))
  return found.map
}

/** Returns the map from which to read only rows with this prefix. */
export const forPrefix = <M extends object>(self: M, index: string | undefined, prefix: Key | undefined): M => {
  const found = sourceOf(self)
  if (found === undefined || !Array.isArray(prefix) || prefix.length === 0 || !isKey(prefix)) return self
  found.onRead(prefixPart(index, prefix))
  return found.map
}
