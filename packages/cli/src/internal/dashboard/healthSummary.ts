/** Says in one sentence what is worst in a cluster. */
import type { MemberReport, StatusReport } from "../diagnostics/statusReport.ts"

export interface HealthSummary {
  /** `bad`: nothing can be written. `poor`: an operator must look at it. */
  readonly grade: "good" | "poor" | "bad"
  readonly sentence: string
}

/** The kinds of alarms, the worst first. Later releases may have others. */
const kinds = ["state", "disk", "room", "command"]

const list = (names: ReadonlyArray<string>): string =>
  names.length < 2 ? names.join() : `${names.slice(0, -1).join(", ")} and ${names.at(-1)}`

const idsOf = (members: ReadonlyArray<MemberReport>) => members.map(({ id }) => id)

/** How many more voters may fail before nothing can be written. */
const spareOf = ({ members }: StatusReport): number => {
  const voters = members.filter(({ isVoter }) => isVoter)
  return voters.filter(({ role }) => role !== null).length - Math.floor(voters.length / 2) - 1
}

/** The notes of members say when something was, and the sentence is short. */
const timeAtEnd = / \([\d-]+ [\d:]+Z\)$/

const ofSilence = (report: StatusReport): string | undefined => {
  const silent = report.members.filter(({ role }) => role === null)
  const [first] = silent
  if (first === undefined) return undefined
  // The first note says why, and names the member.
  const [why = `${first.id} does not answer`] = first.notes
  const who = silent.length === 1 ? why.replace(timeAtEnd, "") : `${list(idsOf(silent))} do not answer`
  const spare = spareOf(report) <= 0 ? ". If one more voter fails, nothing can be written" : ""
  return `${who}${spare}.`
}

const ofAlarms = ({ alarms }: StatusReport): string | undefined => {
  const rankOf = (kind: string) => (kinds.indexOf(kind) + 1) || kinds.length + 1
  const [worst] = [...alarms].sort((one, other) => rankOf(one.kind) - rankOf(other.kind))
  if (worst === undefined) return undefined
  const others = alarms.length === 1 ? "" : ` There ${alarms.length === 2 ? "is" : "are"} ${alarms.length - 1} more.`
  return `${worst.message}.${others}`
}

/** So many entries are a delay that people notice. */
const longLag = 10_000

const ofLag = ({ members }: StatusReport): string | undefined => {
  const late = members.filter(({ lag }) => lag !== null && lag >= longLag)
  return late.length === 0 ? undefined : `${list(idsOf(late))} ${late.length === 1 ? "lags" : "lag"} far behind.`
}

export const of = (report: StatusReport): HealthSummary => {
  const { absentLeader, leader, members, reasons } = report
  if (members.every(({ role }) => role === null)) return { grade: "bad", sentence: "No node answers." }
  if (leader === null) {
    const [why] = Object.values(reasons).flat()
    const headline = absentLeader === null
      ? "There is no leader, so nothing can be written"
      : `${absentLeader} leads, as others say, and does not answer`
    return { grade: "bad", sentence: `${headline}${why === undefined ? "" : `: ${why}`}.` }
  }
  const trouble = ofSilence(report) ?? ofAlarms(report) ?? ofLag(report)
  if (trouble !== undefined) return { grade: "poor", sentence: trouble }
  const all = members.length === 1 ? "" : `, and all ${members.length} members answer`
  return { grade: "good", sentence: `All is well: ${leader} leads${all}.` }
}
