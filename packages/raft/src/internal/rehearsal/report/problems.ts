/** Turns the flaws that a rehearsal has found into problems: it orders them by cause, and describes them. */
import * as Advice from "../../../shared/DeployAdvice.ts"
import type { Fact, Flaw } from "../finding.ts"
import type { Counted } from "../tally.ts"
import { printable } from "../values/printer.ts"
import { editAdvice } from "./editAdvice.ts"

/** One cause for which a deploy is unsafe. */
export interface Problem {
  readonly kind: string
  readonly service: string
  readonly summary: string
  /** The number of calls or rows. */
  readonly count: number
  readonly example: string
  readonly advice: string
}

/** The public kind of each flaw. An earlier flaw can cause a later one, so the report has this order. */
const kinds: Readonly<Record<Flaw["_tag"], string>> = {
  ServiceRemoved: "Incompatible",
  NodeStops: "Incompatible",
  EntryChanged: "MigrationChanged",
  PartialStep: "PartialStep",
  Unreadable: "RestoreFails",
  Unrestored: "RestoreFails",
  KeysCollide: "KeysCollide",
  IndexThrows: "IndexThrows",
  InvalidRows: "InvalidRows",
  CheckTightened: "CheckTightened",
  CheckTooEarly: "CheckTooEarly",
  Duplicates: "Duplicates",
  StartDiffers: "StartDiffers",
  StepDisagrees: "MigrationDisagrees",
  VersionReused: "VersionReused",
  PayloadRejected: "PayloadRejected",
  Edited: "UndeclaredEdit",
  HashDiffers: "HashDiffers",
  NewVersionThrows: "NewVersionFails"
}

export const isFlaw = (fact: Fact): fact is Flaw => fact._tag in kinds

/** Whether `flaw` is only a symptom of `cause`, which names the remedy. */
const isSymptom = (flaw: Flaw, cause: Flaw): boolean => {
  const isSameService = flaw.service === cause.service
  switch (flaw._tag) {
    case "Unrestored":
      return ["ServiceRemoved", "NodeStops", "EntryChanged", "Unreadable", "IndexThrows"].includes(cause._tag)
    case "Unreadable":
      return isSameService && cause._tag === "EntryChanged"
    case "CheckTooEarly":
      return cause._tag === "CheckTightened" && cause.handler.name === flaw.handler.name
    case "HashDiffers":
      return isSameService && cause._tag !== "HashDiffers" && cause._tag !== "NewVersionThrows"
    default:
      return false
  }
}

export const summaryOf = (flaw: Flaw): string => {
  switch (flaw._tag) {
    case "ServiceRemoved":
      return `the new version does not run ${flaw.service}`
    case "NodeStops":
      return "a node with the new version stops applying entries"
    case "EntryChanged":
      return `entry ${flaw.entry} of \`migrations\` is deployed, but has changed`
    case "Unreadable":
    case "Unrestored":
      return "the new version cannot restore the stored state"
    case "PartialStep":
      return `${flaw.step} converts only a part of a tree or a pair`
    case "KeysCollide":
      return `${flaw.step ?? "a new migration"} loses rows whose keys collide`
    case "IndexThrows":
      return `the index ${flaw.index} of ${flaw.path} throws for stored rows`
    case "InvalidRows":
      return flaw.hasRows
        ? `stored rows of ${flaw.path} fail a check`
        : `the stored value of ${flaw.path} fails a check`
    case "CheckTightened":
      return `${flaw.handler.name} stores values that fail a new check of the state's schema`
    case "CheckTooEarly":
      return `logged calls of ${flaw.handler.name} fail a new check of the state's schema in a replay`
    case "Duplicates":
      return `the unique index ${flaw.index} of ${flaw.path} has duplicates`
    case "StartDiffers":
      return "the initial state, or a migration of the stored state, gives another state"
    case "StepDisagrees":
      return `${flaw.step} disagrees with the handlers`
    case "VersionReused":
      return `${flaw.handler.name} gets version ${flaw.version}, which the log has already`
    case "PayloadRejected":
      return `${flaw.handler.name} rejects logged payloads without a new version`
    case "Edited":
      return `${flaw.handler.name} changes its state or reply without a new version`
    case "HashDiffers":
      return "a member that replays the log gets another state hash"
    case "NewVersionThrows":
      return `${flaw.handler} throws`
  }
}

const adviceFor = (flaw: Flaw, facts: ReadonlyArray<Fact>): string => {
  switch (flaw._tag) {
    case "ServiceRemoved":
      return Advice.listOrRetire(flaw.service)
    case "NodeStops":
      return "Keep the deployed `due`, `time` and order of services, or declare the change"
    case "EntryChanged":
      return Advice.restoreMigration
    case "Unreadable":
    case "Unrestored":
      return "Add or correct the entry of `migrations`, or restore the state schema"
    case "PartialStep":
      return `Replace the step with ${
        flaw.around === "" ? "a `Migration.convert`" : `a \`set\` of "${flaw.around}"`
      } ` +
        "that converts all of these values"
    case "KeysCollide":
      return "Give each row its own key. To discard or combine rows on purpose, filter or merge them before " +
        "`Table.fromIterable`"
    case "IndexThrows":
      return "Correct the index function, so that it accepts every stored row. It may return undefined to omit a row"
    case "InvalidRows":
      return "Relax the check until a command or a migration has corrected the data"
    case "CheckTightened":
      return Advice.tightenInTwoDeploys
    case "CheckTooEarly":
      return Advice.tightenAfterSnapshot
    case "Duplicates":
      return "Remove the duplicates with a command first, or return undefined for them from the index function"
    case "StartDiffers":
      return Advice.restoreInitialState
    case "StepDisagrees":
      return flaw.storesUndefined ? Advice.omitUndefined : Advice.alignStepAndHandlers
    case "VersionReused":
    case "PayloadRejected":
    case "Edited":
      return editAdvice(flaw, facts)
    case "HashDiffers":
      return `Check that no handler mutates a stored value. ${Advice.declareAnyEdit}`
    case "NewVersionThrows":
      return "Correct the function, so that it accepts the stored data. A command rejects a call with `Result.fail`"
  }
}

/** The likeliest root cause comes first. */
export const problemsIn = (all: ReadonlyArray<Counted>): ReadonlyArray<Problem> => {
  const facts = all.map(({ fact }) => fact)
  const flaws = all.flatMap(({ fact, ...rest }) => isFlaw(fact) ? [{ flaw: fact, ...rest }] : [])
  const causes = flaws.filter(({ flaw }) => !flaws.some((other) => isSymptom(flaw, other.flaw)))
  return Object.keys(kinds).flatMap((tag) => causes.filter(({ flaw }) => flaw._tag === tag))
    .map(({ count, example, flaw }) => ({
      kind: kinds[flaw._tag],
      service: printable(flaw.service),
      summary: printable(summaryOf(flaw)),
      count,
      example: printable(example),
      advice: printable(adviceFor(flaw, facts))
    }))
}
