/** Chooses the advice for a handler whose results differ, in view of everything else that the rehearsal has found. */
import * as Arr from "effect/Array"
import * as Advice from "../../../shared/DeployAdvice.ts"
import { discardsIn } from "../data/dataChanges.ts"
import type { Fact, Handler } from "../finding.ts"

type EditFlaw = Extract<Fact, { readonly _tag: "Edited" | "PayloadRejected" | "VersionReused" }>

const isEdit = (fact: Fact): fact is EditFlaw => ["Edited", "PayloadRejected", "VersionReused"].includes(fact._tag)

const isOfPrevious = (flaw: EditFlaw): boolean => flaw._tag !== "VersionReused" && flaw.isPrevious

const editOf = ({ name, tag, version }: Handler, facts: ReadonlyArray<Fact>): ReadonlyArray<Advice.Edit> => {
  if (tag === undefined) return []
  const later = facts.flatMap((each) =>
    each._tag === "LaterVersion" && each.handler.name === name ? [each.version] : []
  )
  const hasNewPayload = facts.some((each) => each._tag === "PayloadRejected" && each.handler.name === name)
  return [{ tag, deployed: version, rolledBack: Math.max(0, ...later), hasNewPayload }]
}

/** Names all commands of the service that need the same remedy, so that one more rehearsal suffices. */
const remedyOf = (flaw: EditFlaw, facts: ReadonlyArray<Fact>): string => {
  const { handler, service } = flaw
  const isPrevious = isOfPrevious(flaw)
  if (handler.tag === undefined) return isPrevious ? Advice.matchPreviousDue : Advice.declareDueEdit(handler.version)
  const alike = facts.filter(isEdit).filter((each) => each.service === service && isOfPrevious(each) === isPrevious)
  const edits = Arr.dedupeWith(alike.map((each) => each.handler), (one, other) => one.name === other.name)
    .flatMap((each) => editOf(each, facts))
  return isPrevious ? Advice.matchPrevious(edits) : Advice.declareEdits(edits)
}

/** The new steps of a service. Those that discard stored values come first, with their counts. */
const suspectsOf = (service: string, facts: ReadonlyArray<Fact>): ReadonlyArray<string> => {
  const steps = facts.flatMap((each) => each._tag === "NewSteps" && each.service === service ? each.steps : [])
  const discards = discardsIn(
    facts.flatMap((each) => each._tag === "Migrated" && each.service === service ? each.steps : [])
  )
  return [
    ...discards.map(({ count, step }) => `${step} (discards ${count} stored ${count === 1 ? "value" : "values"})`),
    ...steps.filter((call) => !discards.some(({ step }) => step.includes(call)))
  ]
}

export const editAdvice = (flaw: EditFlaw, facts: ReadonlyArray<Fact>): string => {
  const remedy = remedyOf(flaw, facts)
  if (flaw._tag === "VersionReused") return `${remedy}. If that version still runs, rehearse from it instead`
  if (flaw._tag === "PayloadRejected") return remedy
  return Advice.checkStepsFirst(suspectsOf(flaw.service, facts), remedy)
}
