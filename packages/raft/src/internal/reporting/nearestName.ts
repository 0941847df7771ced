/** Suggests the name that a user probably meant. */

/** The Levenshtein edit distance between two strings. */
export const distance = (left: string, right: string): number => {
  let row = Array.from({ length: right.length + 1 }, (_, i) => i)
  for (let i = 1; i <= left.length; i++) {
    const next = [i]
    for (let j = 1; j <= right.length; j++) {
      const change = (row[j - 1] ?? 0) + (left[i - 1] === right[j - 1] ? 0 : 1)
      next.push(Math.min(change, (row[j] ?? 0) + 1, (next[j - 1] ?? 0) + 1))
    }
    row = next
  }
  return row[right.length] ?? 0
}

/** Only this many characters of a wrong name are compared and quoted. */
const maxLength = 100

const maxListed = 20

/** The known name that contains `given`, or differs from it in at most half of its characters. Case is ignored. */
export const nearest = (given: string, known: ReadonlyArray<string>): string | undefined => {
  const wanted = given.slice(0, maxLength).toLowerCase()
  return known.map((name) => ({ name, edits: distance(wanted, name.toLowerCase()) }))
    .filter(({ edits, name }) => 2 * edits <= name.length || (wanted.length > 2 && name.toLowerCase().includes(wanted)))
    .toSorted((one, other) => one.edits - other.edits)[0]?.name
}

/** The message for a wrong name, as in `there is no field "user". Did you mean users?` */
export const unknownName = (kind: string, given: string, known: ReadonlyArray<string>): string => {
  const problem = `there is no ${kind} ${JSON.stringify(given.slice(0, maxLength))}`
  const meant = nearest(given, known)
  if (meant !== undefined) return `${problem}. Did you mean ${meant}?`
  const rest = known.length > maxListed ? ` and ${known.length - maxListed} more` : ""
  return known.length === 0 ? problem : `${problem}. Choose from ${known.slice(0, maxListed).join(", ")}${rest}`
}
