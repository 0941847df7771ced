/**
 * Labels identify the statement at which a batch failed. A label is part of the seed, so it needs no format version,
 * and is unaffected by the statements that a member adds.
 */
import type { Rejection, Request } from "./statement.ts"

export const labelled = (request: Request, label: number): Request => ({
  ...request,
  seed: `${request.seed}#${label}`
})

export const labelOf = ({ seed }: Request): number | undefined => {
  const digits = /#(\d{1,9})$/.exec(seed)?.[1]
  return digits === undefined ? undefined : Number(digits)
}

/** Adds the statement's label, if any, to its rejection. */
export const rejectionAt = (request: Request, rejection: Rejection): Rejection => {
  const label = labelOf(request)
  return label === undefined ? rejection : { ...rejection, label }
}
