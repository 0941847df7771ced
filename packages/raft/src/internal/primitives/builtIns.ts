/**
 * Every change that effect-raft makes to a built-in. SECURITY.md lists them. Outside a handler and a stored value, each
 * built-in behaves as before.
 */

type Method = (this: unknown, ...args: ReadonlyArray<unknown>) => unknown

/** Runs instead of `real`, and calls it with `Reflect.apply(real, self, args)`. */
type Around = (real: Method, self: unknown, args: ReadonlyArray<unknown>) => unknown

/**
 * Wraps a method in place, so that code that has kept its owner calls the wrapper too. The wrapper is a proxy, which
 * has the properties of the method. Returns false if the runtime lacks the method, or has frozen its built-ins.
 */
export const wrap = (owner: object, name: string, around: Around): boolean => {
  const real: unknown = Reflect.getOwnPropertyDescriptor(owner, name)?.value
  return typeof real === "function" &&
    Reflect.defineProperty(owner, name, { value: new Proxy(real, { apply: around }) })
}
