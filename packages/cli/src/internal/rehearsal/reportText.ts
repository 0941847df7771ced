/** The text of a rehearsal's report. Each section is bounded, so that the whole fits on a screen. */
import type { Progress, Report } from "effect-raft/shared/Rehearse"
import * as Number from "effect/Number"
import { escaped, oneLine } from "../terminal/escape.ts"
import * as FormatUnits from "../terminal/formatUnits.ts"

/** With an indent, a line has at most 100 characters. */
const line = /\S.{0,93}(?= |$)|\S{94}/gu
const maxParagraphLines = 4
const maxProblemLines = 20
const maxUncheckedLines = 8

type Lines = ReadonlyArray<string>

const paragraph = (text: string, prefix = ""): Lines => {
  const all: Lines = escaped(oneLine(text)).trim().match(line) ?? []
  const kept = all.slice(0, maxParagraphLines).join(`\n${" ".repeat(prefix.length)}`)
  return `${prefix}${kept}${all.length > maxParagraphLines ? "…" : ""}`.split("\n")
}

/** Keeps the first items that fit, and counts the others. */
const within = (maxLines: number, items: ReadonlyArray<Lines>): Lines => {
  const lines: Array<string> = []
  for (const [index, item] of items.entries()) {
    if (lines.length + item.length > maxLines) {
      return [...lines, `… and ${items.length - index} more. --json lists them.`]
    }
    lines.push(...item)
  }
  return lines
}

const problem = ({ advice, count, example, service, summary }: Report["problems"][number], index: number): Lines => [
  ...paragraph(
    `${summary.includes(service) ? "" : `${service}: `}${summary} (${FormatUnits.of(count, "case", "cases")})`,
    `${index + 1}. `
  ),
  ...example === "" ? [] : paragraph(`Example: ${example}`, "   "),
  ...paragraph(advice, "   ")
]

const comparison = (compared: Report["compared"]): string => {
  const total = Number.sumAll(compared.map(({ calls }) => calls))
  if (total === 0) return "Compared no calls."
  const handlers = compared.map(({ calls, handler }) => `${handler} ${calls}`).join(", ")
  return `Compared ${FormatUnits.of(total, "call", "calls")}: ${handlers}.`
}

const verdictOn = ({ isPossible, reason }: Report["rollback"]): string => {
  if (!isPossible) return `The deploy does not roll back. ${reason ?? ""}`
  return reason === undefined ? "The deploy rolls back." : `The deploy rolls back ${reason}.`
}

export const report = ({ compared, problems, restoreMillis, rollback, unchecked }: Report): string =>
  [
    problems.length === 0 ? "Found no problems." : `Found ${FormatUnits.of(problems.length, "problem", "problems")}:`,
    ...within(maxProblemLines, problems.map(problem)),
    "",
    ...paragraph(comparison(compared)),
    `The restore took ${Math.round(restoreMillis)} ms.`,
    ...paragraph(verdictOn(rollback)),
    ...unchecked.length === 0 ? [] : ["Not checked:"],
    ...within(maxUncheckedLines, unchecked.map((sentence) => paragraph(sentence, "- ")))
  ].join("\n")

const stages = { restoring: "Restoring the snapshot", replaying: "Replaying the log", checking: "Checking the rows" }

export const progress = ({ done, stage, total }: Progress): string =>
  done === undefined || total === undefined || total === 0
    ? stages[stage]
    : `${stages[stage]}: ${Math.floor(100 * done / total)}%`
