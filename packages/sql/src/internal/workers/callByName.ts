/** Calls a method by name. It may return a promise. The `Call` type guarantees that the method exists. */
export const callByName = (target: object, name: string, args: ReadonlyArray<unknown>) =>
  Reflect.apply(Reflect.get(target, name), target, args)
