/** Numbers as text. */

const units = ["bytes", "kB", "MB", "GB", "TB"]

/** `12.3 MB`, in steps of a thousand. */
export const bytes = (count: number): string => {
  let [value, place] = [count, 0]
  while (value >= 1000 && place < units.length - 1) {
    value /= 1000
    place++
  }
  return `${place === 0 ? value : value.toFixed(1)} ${units[place]}`
}

/** `1 entry`, `2 entries`. */
export const of = (count: number, one: string, many: string): string => `${count} ${count === 1 ? one : many}`

/** `2026-03-01 07:30:00Z`, in universal time. */
export const time = (millis: number): string => {
  const date = new Date(millis)
  return Number.isNaN(date.getTime()) ? "" : date.toISOString().replace("T", " ").replace(/\.\d+/, "")
}

/** `entry 7`, `entries 7 to 9`. */
export const entries = ({ first, last }: { readonly first: number; readonly last: number }): string =>
  first === last ? `entry ${first}` : `entries ${first} to ${last}`
