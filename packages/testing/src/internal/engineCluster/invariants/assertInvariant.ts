/** Asserts a cluster invariant. On a violation, throws an error with its description and details. */
export const hold = (description: string, isTrue: boolean, detail: () => string): void => {
  if (!isTrue) throw new Error(`invariant violated: ${description} (${detail()})`)
}
