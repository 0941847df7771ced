/**
 * Hidden values attached to user-visible objects, such as a service's definition on its class.
 *
 * The value survives object spread and is inherited by subclasses. The key is a symbol, so it cannot collide with
 * user-defined field names.
 *
 * A process may load several copies of this package: Next.js bundles one for its pages, and another for its start-up
 * hook. The symbols are global, so that no copy mistakes the object of another for a test double.
 */

export interface Attachment<A> {
  /** Attaches the value, and returns the object. */
  readonly attach: <O extends object>(object: O, value: A) => O
  readonly find: (object: object) => A | undefined
}

const unusedKey = Symbol()

/** Whether a property is only a placeholder. A service from `Layer.mock` returns one for every key that it lacks. */
export const isPlaceholder = (object: object, key: PropertyKey): boolean =>
  !Object.hasOwn(object, key) && Reflect.get(object, unusedKey) !== undefined

/** For values with which any copy can call a running node. A release that changes such a type must change the name. */
export const shared = <A>(name: string): Attachment<A> => {
  const key = Symbol.for(`effect-raft/${name}`)
  return {
    attach: (object, value) => Object.assign(object, { [key]: value }),
    find: (object): A | undefined => isPlaceholder(object, key) ? undefined : Reflect.get(object, key)
  }
}

const thisCopy = Symbol()

const twoCopies = "two copies of effect-raft are loaded, and one received a service of the other. Either bundle " +
  "effect-raft and all @effect-raft packages, or keep them all external. `npm ls effect-raft` lists installed copies"

/** For values that only the copy that created them can use. In any other copy, `find` throws. */
export const make = <A>(name: string): Attachment<A> => {
  const { attach, find } = shared<{ readonly copy: symbol; readonly value: A }>(name)
  return {
    attach: (object, value) => attach(object, { copy: thisCopy, value }),
    find: (object) => {
      const found = find(object)
      if (found !== undefined && found.copy !== thisCopy) throw new TypeError(twoCopies)
      return found?.value
    }
  }
}
