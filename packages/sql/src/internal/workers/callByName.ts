/** Calls the function with this name, which may return a promise. The types of a `Call` say that there is one. */
export const callByName = (target: object, name: string, args: ReadonlyArray<unknown>) =>
  Reflect.apply(Reflect.get(target, name), target, args)
