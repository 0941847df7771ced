/**
 * A property whose reads can be observed. It prints like a plain one, through a hidden key. `Equal.equals` counts that
 * key, so the property becomes plain as soon as its value is final.
 */
const inspect = Symbol.for("nodejs.util.inspect.custom")

function copy(this: object): unknown {
  return Object.setPrototypeOf({ ...this }, Object.getPrototypeOf(this))
}

/** A source carries its finalizers, because an ORM's driver may come from another copy of this package. */
const finalizers = Symbol.for("@effect-raft/sql/lazyProperty/finalizers")

const finalizersOf = (source: object): Array<() => void> => Reflect.get(source, finalizers) ?? []

/** The property is lazy until `makePlain(source)`. */
export const withLazy = <A extends object, Key extends keyof A>(
  target: A,
  key: Key,
  get: () => A[Key],
  source: object = target
): A => {
  // `Reflect` ignores a frozen target, which keeps its getter.
  const set = (value: unknown) => {
    Reflect.defineProperty(target, key, { value, writable: true })
    Reflect.deleteProperty(target, inspect)
  }
  const value = [...finalizersOf(source), () => set(target[key])]
  Object.defineProperty(source, finalizers, { value, configurable: true })
  Object.defineProperty(target, inspect, { value: copy, configurable: true })
  return Object.defineProperty(target, key, { get, set, configurable: true, enumerable: true })
}

/** Like `withLazy`, but the target can be a source in turn. `source` must be lazy. */
export const withDerived = <A extends object, Key extends keyof A>(
  target: A,
  key: Key,
  get: () => A[Key],
  source: object
): A => {
  finalizersOf(source).push(() => makePlain(target))
  return withLazy(target, key, get)
}

export const hasLazy = (source: object): boolean => finalizersOf(source).length > 0

export const makePlain = (source: object): void => {
  for (const finalize of finalizersOf(source).splice(0)) finalize()
  Reflect.deleteProperty(source, finalizers)
}
