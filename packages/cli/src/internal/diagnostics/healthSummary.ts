/** A one-line summary of the cluster's most severe problem. */
import type { MemberReport, StatusReport } from "./statusReport.ts"

export interface HealthSummary {
  /** `bad`: the cluster is unavailable. `poor`: it is available, but an operator needs to investigate. */
  readonly grade: "good" | "poor" | "bad"
  readonly message: string
}

/** Alarm kinds, most severe first. Newer versions may add others. */
const kindsBySeverity = ["stuck", "state", "replay", "disk", "room", "deadline", "command"]

const list = (names: ReadonlyArray<string>): string =>
  names.length < 2 ? names.join() : `${names.slice(0, -1).join(", ")} and ${names.at(-1)}`

const idsOf = (members: ReadonlyArray<MemberReport>) => members.map(({ id }) => id)

/** The number of further voter failures that the cluster tolerates before it loses quorum. */
const failureTolerance = ({ members }: StatusReport): number => {
  const voters = members.filter(({ isVoter }) => isVoter)
  return voters.filter(({ role }) => role !== null).length - Math.floor(voters.length / 2) - 1
}

/** Matches the timestamp at the end of a member's note, which the summary omits. */
const timeAtEnd = / \([\d-]+ [\d:]+Z\)$/

const describeUnreachable = (report: StatusReport): string | undefined => {
  const unreachable = report.members.filter(({ role }) => role === null)
  const [first] = unreachable
  if (first === undefined) return undefined
  // Use the member's first note, which contains its ID and the reason why it is unreachable.
  const [reason = `${first.id} is unreachable`] = first.notes
  const subject = unreachable.length === 1
    ? reason.replace(timeAtEnd, "")
    : `${list(idsOf(unreachable))} are unreachable`
  const quorumWarning = failureTolerance(report) <= 0 ? ". One more voter failure will cause quorum loss" : ""
  return `${subject}${quorumWarning}.`
}

const describeAlarms = ({ alarms }: StatusReport): string | undefined => {
  const rankOf = (kind: string) => (kindsBySeverity.indexOf(kind) + 1) || kindsBySeverity.length + 1
  const [worst] = [...alarms].sort((one, other) => rankOf(one.kind) - rankOf(other.kind))
  if (worst === undefined) return undefined
  const others = alarms.length === 1 ? "" : ` ${alarms.length - 1} more ${alarms.length === 2 ? "alarm" : "alarms"}.`
  return `${worst.message}.${others}`
}

const describeBlocked = ({ members }: StatusReport): string | undefined => {
  const first = members.find(({ blocked }) => blocked !== undefined)
  return first && `${first.id} is blocked: ${first.blocked}.`
}

/** The replication lag, in entries, at which the delay becomes noticeable. */
const lagThreshold = 10_000

const describeLag = ({ members }: StatusReport): string | undefined => {
  const lagging = members.filter(({ lag }) => lag !== null && lag >= lagThreshold)
  return lagging.length === 0
    ? undefined
    : `${list(idsOf(lagging))} ${lagging.length === 1 ? "is" : "are"} lagging far behind.`
}

export const of = (report: StatusReport): HealthSummary => {
  const { absentLeader, leader, members, reasons } = report
  if (members.every(({ role }) => role === null)) return { grade: "bad", message: "No node is reachable." }
  if (leader === null) {
    const [reason] = Object.values(reasons).flat()
    const headline = absentLeader === null
      ? "There is no leader, so writes are unavailable"
      : `Reported leader ${absentLeader} is unreachable`
    return { grade: "bad", message: `${headline}${reason === undefined ? "" : `: ${reason}`}.` }
  }
  if (report.outage !== undefined) return { grade: "bad", message: report.outage }
  const problem = describeUnreachable(report) ?? describeAlarms(report) ?? describeBlocked(report) ??
    describeLag(report)
  if (problem !== undefined) return { grade: "poor", message: problem }
  const all = members.length === 1 ? "" : ` and all ${members.length} members are reachable`
  return { grade: "good", message: `Healthy: ${leader} is the leader${all}.` }
}
