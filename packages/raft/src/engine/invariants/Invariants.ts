/**
 * Runtime invariant checks for every state and every step.
 *
 * Each invariant's name states what it asserts, and appears in the error on a violation. The engine checks every step,
 * in tests and in production. On a violation it throws, and the node stops before sending anything.
 *
 * A node runs 100,000 steps per second, and most change little. `QuickCheck` verifies these routine steps with a few
 * comparisons. All other steps are checked against every invariant.
 */
import type { Input } from "../data/Input.ts"
import { halt, type Next } from "../data/Next.ts"
import type { State } from "../data/State.ts"
import * as QuickCheck from "./QuickCheck.ts"
import { ofState } from "./StateInvariants.ts"
import { ofStep, type Step } from "./StepInvariants.ts"

export { ofState } from "./StateInvariants.ts"
export { ofStep, type Step } from "./StepInvariants.ts"

// Precomputed, because `Object.entries` would allocate on every step.
const stateInvariants = Object.entries(ofState)
const stepInvariants = Object.entries(ofStep)

/** Throws an error that names the first violated invariant. Assumes that `before` satisfies all invariants. */
export const check = (before: State, inputs: ReadonlyArray<Input>, [after, outputs]: Next): void => {
  if (QuickCheck.passes(before, after, outputs)) return
  const step: Step = { before, inputs, after, outputs }
  for (const [name, holds] of stateInvariants) if (!holds(after)) violated(after, name)
  for (const [name, holds] of stepInvariants) if (!holds(step)) violated(after, name)
}

const violated = ({ id }: State, name: string): never => halt(`${id}: invariant violated: ${name}`)
