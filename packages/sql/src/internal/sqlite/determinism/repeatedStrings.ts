/**
 * Frees the copies of a string that a SQL function receives or returns for many rows, such as a format or a day.
 *
 * Node retains each copy until the statement ends: see `retainingFunctions`. V8 interns a string that is used as a
 * property key, and its garbage collector then replaces the copy with the interned string.
 */
const maxRecent = 4096
const maxLength = 256

const recent = new Set<string>()

/** Returns its argument. Interning a string that does not repeat would only cost memory. */
export const shared = <A>(value: A): A => {
  if (typeof value !== "string" || value.length > maxLength) return value
  if (recent.has(value)) Reflect.set(Object.create(null), value, true)
  else if (recent.add(value).size > maxRecent) recent.clear()
  return value
}
