/** Creates functions from source text. */

/** Throws if code generation is forbidden. Callers must embed field names in `body` as JSON string literals. */
export const generate = <F>(parameters: ReadonlyArray<string>, body: string): F =>
  new Function(...parameters, body) as F
