/**
 * Hidden values attached to user-visible objects, such as a service's definition on its class.
 *
 * The value survives object spread and is inherited by subclasses. The key is a symbol, so it cannot collide with
 * user-defined field names.
 */

export interface Attachment<A> {
  /** Attaches the value, and returns the object. */
  readonly attach: <O extends object>(object: O, value: A) => O
  readonly find: (object: object) => A | undefined
}

export const make = <A>(name: string): Attachment<A> => {
  const key = Symbol(`effect-raft/${name}`)
  class Held {
    readonly value: A
    constructor(value: A) {
      this.value = value
    }
  }
  return {
    attach: (object, value) => Object.assign(object, { [key]: new Held(value) }),
    find: (object) => {
      const held: unknown = Reflect.get(object, key)
      return held instanceof Held ? held.value : undefined
    }
  }
}
