/** English phrases for lists, counts and log ranges. */

/** Joins items as in `n1, n2 and n3`. */
export const list = (items: ReadonlyArray<string>): string =>
  items.length < 2 ? items.join("") : `${items.slice(0, -1).join(", ")} and ${items.at(-1)}`

export const entries = (from: number, to: number): string => from === to ? `entry ${to}` : `entries ${from} to ${to}`

export const distinct = (items: ReadonlyArray<string>): ReadonlyArray<string> => [...new Set(items)]
