/**
 * Values that travel with an object of the user's, such as the definition of a service with its class.
 *
 * A spread copies the value, and a class that extends the object has it, too. Its key is a symbol, because users choose
 * the names of the fields.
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
