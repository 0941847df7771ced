/**
 * Bounds the work of listing a payload's fields. Mutually recursive schemas have factorially many paths, so their
 * fields are listed only to a limited depth.
 */

/** Called before each step into a field or element. Returns the limit below that step, or undefined to stop there. */
export type Limit = () => Limit | undefined

export const unlimited: Limit = () => unlimited

/** The maximum number of steps for a complete list. */
const maxSteps = 5000

/** The maximum number of steps for a partial list. It is small so that the digests fit in the peer metadata. */
const maxPartialSteps = 200

const depths = [Number.POSITIVE_INFINITY, 4, 3, 2, 1]

/** Lists all fields, or else all fields down to some depth. */
export const boundedFields = <A>(list: (limit: Limit) => A): { readonly fields: A; readonly isPartial: boolean } => {
  for (const depth of depths) {
    const isPartial = Number.isFinite(depth)
    let left = isPartial ? maxPartialSteps : maxSteps
    const limitOf = (levels: number): Limit => () => --left < 0 || levels === 0 ? undefined : limitOf(levels - 1)
    const fields = list(limitOf(depth))
    if (left >= 0) return { fields, isPartial }
  }
  return { fields: list(() => undefined), isPartial: true }
}
