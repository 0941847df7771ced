/**
 * A property whose reads can be observed. It prints like a plain one, through a hidden key. `Equal.equals` counts that
 * key, so the property becomes plain as soon as its value is final.
 */
const inspect = Symbol.for("nodejs.util.inspect.custom")

function copy(this: object): unknown {
  return Object.setPrototypeOf({ ...this }, Object.getPrototypeOf(this))
}

const finalizers = new WeakMap<object, Array<() => void>>()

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
  finalizers.set(source, [...finalizers.get(source) ?? [], () => set(target[key])])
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
  finalizers.get(source)?.push(() => makePlain(target))
  return withLazy(target, key, get)
}

export const hasLazy = (source: object): boolean => finalizers.has(source)

export const makePlain = (source: object): void => {
  for (const finalize of finalizers.get(source) ?? []) finalize()
  finalizers.delete(source)
}
