/** Says in sentences what a rehearsal could not check. */
import * as Advice from "../../../shared/DeployAdvice.ts"
import type { Fact, Omission } from "../finding.ts"
import type { Counted } from "../tally.ts"
import { printable } from "../values/printer.ts"
import { isFlaw, summaryOf } from "./problems.ts"

const isOmission = (fact: Fact): fact is Omission =>
  !isFlaw(fact) && fact._tag !== "Compared" && fact._tag !== "NewSteps" && fact._tag !== "Migrated"

const keepAdvice = (
  { handler: { tag, version }, replacedBy }: Extract<Omission, { _tag: "HandlerDropped" }>
): string => {
  if (replacedBy === undefined) return ""
  return ` ${
    tag === undefined ? Advice.keepPreviousDue : Advice.keepPrevious([{ tag, deployed: version, next: replacedBy }])
  }.`
}

const sentenceOf = (omission: Omission, count: number): string => {
  const calls = `${count} ${count === 1 ? "call" : "calls"}`
  switch (omission._tag) {
    case "SharedName":
      return `Entries ${omission.earlier} and ${omission.entry} of the \`migrations\` of ${omission.service} have the ` +
        `same name. ${Advice.nameMigration(omission.entry)}.`
    case "HandlerDropped":
      return `${calls} of ${omission.handler.name} could not be compared, because the new version lacks that ` +
        `handler.${keepAdvice(omission)}`
    case "OutOfStep":
      return `${calls} of ${omission.service} could not be compared, because the new version could not take over ` +
        "the deployed state."
    case "OtherPart":
      return `${calls} of SQL or another part did not run.`
    case "UnknownCommand":
      return `${calls} of ${omission.name} had to be skipped, because the deployed version lacks that command or payload.`
    case "PayloadSkipped":
      return `${calls} did not run on ${omission.handler}, whose schema rejects the logged payload.`
    case "ThrowsAfterGap":
      return `${calls} of ${omission.handler} threw, possibly because earlier calls were skipped.`
    case "UnknownDeadline":
      return "Some deadlines were skipped, because the log names a `dueVersion` that the deployed version lacks."
    case "LaterVersion":
      return `The log has ${omission.handler.tag}@${omission.version}, which is newer than the deployed version. ` +
        "If it was not rolled back, rehearse from the version that runs now."
    case "StepsUncompared":
      return `The migration of ${omission.service} was not compared with all calls. Declare the edits first.`
    case "AlsoDeployed":
      return `${omission.flaw.service}: ${
        summaryOf(omission.flaw)
      } in the deployed version too, which does not count ` +
        "as a problem."
    case "Uncalled":
      return `The log never calls ${omission.handler}.`
    case "HasParts":
      return "SQL and other parts are not rehearsed."
  }
}

/** Whether a sentence asks the reader to change the release. */
const hasAdvice = (omission: Omission): boolean =>
  omission._tag === "SharedName" || (omission._tag === "HandlerDropped" && omission.replacedBy !== undefined)

/** Advice comes first, because the command prints only the first sentences. `skipped` is about the data as a whole. */
export const uncheckedIn = (all: ReadonlyArray<Counted>, skipped: ReadonlyArray<string>): ReadonlyArray<string> => {
  const lines = all.flatMap(({ count, fact }) =>
    isOmission(fact) ? [{ isAdvice: hasAdvice(fact), sentence: sentenceOf(fact, count) }] : []
  )
  const sentences = (isAdvice: boolean) => lines.flatMap((line) => line.isAdvice === isAdvice ? [line.sentence] : [])
  return [...sentences(true), ...skipped, ...sentences(false)].map(printable)
}
