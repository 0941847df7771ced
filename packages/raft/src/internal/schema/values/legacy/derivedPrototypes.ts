/**
 * How feature level 5 makes a `Date`, a `Map` or a `Set` read-only: it gets a prototype whose mutators throw. A handler
 * can see that prototype, so the entries of that level replay with it.
 */
import { mutatorsOf, refuse } from "../mutators.ts"

const derive = ({ name: type, prototype }: { name: string; prototype: object }) => {
  const refusing = mutatorsOf(prototype).map((name) => [name, { value: () => refuse(type, name) }])
  const derived: object = Object.create(prototype, Object.fromEntries(refusing))
  return [prototype, derived] as const
}

const pairs = [Date, Map, Set].map(derive)

const derivedPrototypes: ReadonlyMap<unknown, object> = new Map(pairs)
const builtInPrototypes: ReadonlyMap<unknown, object> = new Map(pairs.map(([builtIn, derived]) => [derived, builtIn]))

/** Like `Object.getPrototypeOf`, but gives the same result before and after `protect`. */
export const prototypeOf = (value: object): object | null => {
  const prototype = Reflect.getPrototypeOf(value)
  return builtInPrototypes.get(prototype) ?? prototype
}

export const isProtected = (value: object): boolean => builtInPrototypes.has(Reflect.getPrototypeOf(value))

/** Returns whether the value is now read-only. */
export const protect = (value: object): boolean => {
  const derived = derivedPrototypes.get(prototypeOf(value))
  return derived !== undefined && Reflect.setPrototypeOf(value, derived)
}

/** Undoes `protect`. Returns false if a handler has frozen the value since, as Immer does. */
export const undo = (value: object): boolean => Reflect.setPrototypeOf(value, prototypeOf(value))
