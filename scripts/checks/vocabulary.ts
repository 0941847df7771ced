/** Finds paraphrases of standard terms in comments and Markdown. Code in backticks and link targets are exempt. */

/** Each pattern matches whole words in any letter case. The second column is what to write instead. */
const retired: ReadonlyArray<readonly [pattern: string, replacement: string]> = [
  ["doors?", "admission check"],
  ["fates?", "outcome"],
  ["tidings", "leader commit index"],
  ["farewells?", "graceful shutdown"],
  ["foretold|foretells?", "speculative execution"],
  ["acquaintances?", "member cache"],
  ["patience", "timeout"],
  ["heirs?", "transfer target"],
  ["ledgers?", "session table"],
  ["founders?", "initial member"],
  ["strangers?", "unknown peer"],
  ["whoever|nobody", "the name of the actor"],
  ["for good", "permanently"],
  ["pass(?:es|ed)? over", "skips"],
  ["counts? once", "is applied exactly once"],
  ["under way|on (?:its|their) way", "in flight"],
  ["by chance", "randomly"],
  ["goes on", "continues"],
  ["gives up the lead", "steps down"],
  ["texts", "strings"],
  ["at once", "immediately, or concurrently"],
  ["outside of", "outside, or remote"]
]

/** Words may be separated by a line break and the margin of a comment. */
const matchers = retired.map(([pattern, replacement]) =>
  [new RegExp(`\\b(?:${pattern.replaceAll(" ", "[\\s*]+")})\\b`, "gi"), replacement] as const
)

const exempt = /```[^]*?```|`[^`]*`|\]\([^)]*\)/g

/** Returns one message per retired word, with its zero-based line in `prose`. */
export const findRetiredWords = (prose: string): ReadonlyArray<readonly [line: number, message: string]> => {
  const visible = prose.replace(exempt, (code) => code.replace(/[^\n]/g, "."))
  return matchers.flatMap(([matcher, replacement]) =>
    [...visible.matchAll(matcher)].map(({ 0: word, index }) =>
      [
        visible.slice(0, index).split("\n").length - 1,
        `"${word.replace(/[\s*]+/g, " ")}": write ${replacement}`
      ] as const
    )
  )
}
