/** The methods that change a `Date`, a `Map` or a `Set`. `Object.freeze` does not stop them. */

/** Starts the message of a refused mutator. */
export const refusal = "Cannot change a read-only"

export const refuse = (type: string, method: string): never => {
  throw new TypeError(`${refusal} ${type} with ${method}()`)
}

export const mutatorsOf = (prototype: object): ReadonlyArray<string> =>
  Object.getOwnPropertyNames(prototype).filter((name) => /^(?:set|getOrInsert|(?:add|delete|clear)$)/.test(name))
