/** Runs to its end a computation that yields whenever other fibers may run. */
export const withoutPauses = <A>(steps: Generator<unknown, A, undefined>): A => {
  for (let step = steps.next();; step = steps.next()) if (step.done === true) return step.value
}
