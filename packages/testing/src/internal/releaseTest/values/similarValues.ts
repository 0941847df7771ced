/** Values that differ slightly from a given one. They expose an edit of a comparison, a normalization or a limit. */
import type * as Random from "effect/Random"
import { pick } from "./randomChoice.ts"

/** The length of a long string whose schema has no limit, and the largest limit that is tried. */
const unlimitedLength = 1100
const maxLength = 10_000

/** Its characters are diverse, so that a pattern which rejects it does so before it can backtrack much. */
const prose = "Ab, <é>  c-1. "

/** Whether a string was lengthened with one letter. Another field's pattern could backtrack on it exponentially. */
export const isPadded = (value: string | number): boolean => typeof value === "string" && /x{16}/i.test(value)

const inOtherCase = (text: string): ReadonlyArray<string> => [text.toUpperCase(), text.toLowerCase()]

const withAccent = (text: string): ReadonlyArray<string> => [
  text.replace(/[aceinosuyz]/i, "$&\u0301"),
  `é${text}`
]

const lengthened = (text: string, limits: ReadonlyArray<number>): ReadonlyArray<string> =>
  [...limits, unlimitedLength].filter((length) => length <= maxLength).toSorted((a, b) => b - a)
    .flatMap((length) => [text.padEnd(length, prose), text.padStart(length, "x"), text.padStart(length, "X")])

/** Returns candidates of one kind, best first. The schema may reject them. `limits` holds the lengths in its checks. */
export const similarTo = (
  value: string | number,
  limits: ReadonlyArray<number>,
  random: Random.Random
): ReadonlyArray<string | number> => {
  if (typeof value === "number") return [value + (pick([-1, 1], random) ?? 0)]
  const kinds: ReadonlyArray<typeof lengthened> = [
    inOtherCase,
    inOtherCase,
    (text) => withAccent(text).map((each) => each.normalize(pick(["NFC", "NFD"], random))),
    (text) => [` ${text} `],
    lengthened,
    lengthened
  ]
  return pick(kinds, random)?.(value, limits).filter((other) => other !== value) ?? []
}
