/** Recognizes, without calling it, a function that returns before its body has finished. */
const tagOf = (run: object): string => String(Reflect.get(run, Symbol.toStringTag))

/** The body of such a function does not run when it is called. */
export const isGenerator = (run: object): boolean => tagOf(run).endsWith("GeneratorFunction")

export const isAsync = (run: object): boolean => tagOf(run) === "AsyncFunction"
