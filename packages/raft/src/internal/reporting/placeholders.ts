/** The strings that an operator sees in place of a value. */

export const secret = "<redacted>"

export const tooLarge = "<too large to show>"

const adviceFor = new Map<unknown, string>([
  [secret, "this is the placeholder of a hidden secret. Pass the real value, which --show-secrets prints"],
  [tooLarge, "this is the placeholder of a large value. Pass the real value, which an export contains"]
])

interface Found {
  readonly path: ReadonlyArray<string>
  readonly advice: string
}

export const findIn = (json: unknown, path: ReadonlyArray<string> = []): ReadonlyArray<Found> => {
  const advice = adviceFor.get(json)
  if (advice !== undefined) return [{ path, advice }]
  if (typeof json !== "object" || json === null) return []
  return Object.entries(json).flatMap(([key, value]) => findIn(value, [...path, key]))
}
