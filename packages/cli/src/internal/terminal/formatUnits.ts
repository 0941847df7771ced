/** Formats sizes, counts, times and entry ranges. */

const units = ["bytes", "kB", "MB", "GB", "TB"]

/** Formats a size in decimal units: `12.3 MB`. */
export const bytes = (count: number): string => {
  let value = count
  let unit = 0
  while (value >= 1000 && unit < units.length - 1) {
    value /= 1000
    unit++
  }
  return `${unit === 0 ? value : value.toFixed(1)} ${units[unit]}`
}

/** Formats a count with its noun: `1 entry`, `2 entries`. */
export const of = (count: number, one: string, many: string): string => `${count} ${count === 1 ? one : many}`

/** Formats a timestamp in UTC: `2026-03-01 07:30:00Z`. */
export const time = (millis: number): string => {
  const date = new Date(millis)
  return Number.isNaN(date.getTime()) ? "" : date.toISOString().replace("T", " ").replace(/\.\d+/, "")
}

/** Formats an index range: `entry 7`, `entries 7 to 9`. */
export const entries = ({ first, last }: { readonly first: number; readonly last: number }): string =>
  first === last ? `entry ${first}` : `entries ${first} to ${last}`
