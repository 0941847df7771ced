/** The state of a cluster, as `effect-raft status` shows it to people and to programs. */
import type { Explain, Membership } from "effect-raft/engine"
import type { HistoryEvent, RaftStatus } from "effect-raft/Raft"
import * as PollNodes from "../connection/pollNodes.ts"
import * as UnreachableHints from "../connection/unreachableHints.ts"
import * as HelpText from "../flags/helpText.ts"
import * as CatchUp from "../membership/catchUp.ts"
import * as FormatUnits from "../terminal/formatUnits.ts"
import * as Table from "../terminal/table.ts"
import * as AlarmTable from "./alarmTable.ts"
import * as Events from "./events.ts"

export interface MemberReport {
  readonly id: string
  readonly address: string
  readonly isVoter: boolean
  /** Null if the node does not answer. */
  readonly role: "leader" | "follower" | "learner" | "witness" | "candidate" | "pre-candidate" | null
  readonly term: number | null
  readonly commit: number | null
  readonly applied: number | null
  /** How many entries it lacks. Null if the leader does not know, because the member has not told it yet. */
  readonly lag: number | null
  /** How many bytes its data takes on its disk. */
  readonly dataBytes: number | null
  /** The release of effect-raft that it runs. Null if that release is too old to tell, or if the node is silent. */
  readonly release: string | null
  /** The release of the application, which the node tells as its attribute `version`. */
  readonly version: string | null
  /** What is not as usual. */
  readonly notes: ReadonlyArray<string>
}

export interface StatusReport {
  readonly cluster: string
  readonly leader: string | null
  readonly term: number | null
  readonly commit: number | null
  readonly members: ReadonlyArray<MemberReport>
  /** What operators must look at. */
  readonly alarms: ReadonlyArray<AlarmTable.SharedAlarm>
  /** The newest backup over the network, and who has made it. Null if no node knows one. */
  readonly backup: { readonly at: number; readonly by: string | null } | null
  /** Why nodes do not answer, by id, or by address if the id is not known. */
  readonly unreachable: Readonly<Record<string, string>>
  /** The node that others name as the leader, if it does not answer. */
  readonly absentLeader: string | null
  /** Without a leader: why, as each node sees it. */
  readonly reasons: Readonly<Record<string, ReadonlyArray<string>>>
}

/** What the leader knows besides, if there is one and it has answered. */
export interface Insight {
  readonly explanation: Explain.Explanation
  readonly membership: Membership.Membership
  readonly versions: ReadonlyMap<string, string | undefined>
}

/** The members that answer. */
export const answering = ({ members }: StatusReport): ReadonlyArray<string> =>
  members.filter(({ role }) => role !== null).map(({ id }) => id)

/** Whether a member votes, as a node says. */
const votesIn = (status: RaftStatus | undefined, id: string): boolean =>
  status?.members.some((each) => each.id === id && each.role === "voter") === true

const roleOf = (member: Membership.Member, { leader, answers }: PollNodes.PollNodes): MemberReport["role"] => {
  const status = answers.get(member.id)
  if (status === undefined) return null
  if (status.id === leader?.id) return "leader"
  if (member.isWitness === true) return "witness"
  if (!votesIn(leader ?? status, member.id)) return "learner"
  // Only one node leads. Another one that says so has been deposed, and will notice.
  return status.role === "leader" ? "follower" : status.role
}

const planOf = (id: string, { promoting, replacement }: Membership.Membership): string | undefined => {
  if (promoting.includes(id)) return "will vote once it has caught up"
  return replacement === undefined || replacement.members.includes(id)
    ? undefined
    : "leaves once the new members have caught up"
}

const notesOf = (
  id: string,
  survey: PollNodes.PollNodes,
  insight: Insight | undefined,
  events: ReadonlyArray<HistoryEvent>
): ReadonlyArray<string> => {
  const { snapshot } = insight?.explanation.members.find((member) => member.id === id) ?? {}
  const silence = survey.answers.has(id) ? undefined : survey.silent.get(id)
  const { alarms, damage, stopped } = survey.answers.get(id) ?? {}
  return [
    silence && Events.endOf(id, events),
    silence && UnreachableHints.explain(silence),
    stopped?.message,
    // Nodes of later releases have it among their alarms.
    alarms === undefined ? damage : undefined,
    snapshot && `has ${FormatUnits.bytes(snapshot.stored)} of a snapshot of ${FormatUnits.bytes(snapshot.size)}`,
    insight && planOf(id, insight.membership)
  ].filter((note) => note !== undefined)
}

const backupIn = (events: ReadonlyArray<HistoryEvent>): StatusReport["backup"] => {
  const found = Events.backupIn(events)
  return found === undefined ? null : { at: found.at, by: found.by ?? null }
}

export const make = (
  survey: PollNodes.PollNodes,
  insight: Insight | undefined,
  reasons: StatusReport["reasons"],
  events = Events.merge([...survey.answers.values()].map(({ events = [] }) => events))
): StatusReport => ({
  cluster: survey.cluster,
  leader: survey.leader?.id ?? null,
  term: survey.leader?.term ?? null,
  commit: survey.leader?.commit ?? null,
  members: survey.members.map((member) => {
    const { id } = member
    const { applied = null, commit = null, dataBytes = null, release = null, term = null } = survey.answers.get(id) ??
      {}
    const view = insight?.explanation.members.find((view) => view.id === id)
    const lag = view !== undefined && CatchUp.isKnown(view) ? view.behind : null
    const version = insight?.versions.get(id) ?? null
    const role = roleOf(member, survey)
    const notes = notesOf(id, survey, insight, events)
    return {
      id,
      address: member.address,
      isVoter: votesIn(PollNodes.sourceOf(survey), id),
      role,
      term,
      commit,
      applied,
      lag,
      dataBytes,
      release,
      version,
      notes
    }
  }),
  alarms: AlarmTable.merge(survey.answers.values()),
  backup: backupIn(events),
  unreachable: Object.fromEntries(
    [...survey.silent].sort().map(([name, error]) => [name, UnreachableHints.explain(error)])
  ),
  absentLeader: survey.leader === undefined ? PollNodes.namedLeader(survey) ?? null : null,
  reasons
})

const numberOf = (value: number | null): string => value === null ? "" : String(value)

/** What not every node tells. A column appears if one of the members has something to say there. */
const optional: Readonly<Record<string, (member: MemberReport) => string | null>> = {
  data: ({ dataBytes }) => dataBytes === null ? null : FormatUnits.bytes(dataBytes),
  release: ({ release }) => release,
  version: ({ version }) => version
}

const tableOf = (members: StatusReport["members"]): ReadonlyArray<string> => {
  if (members.length === 0) return []
  const told = Object.entries(optional).filter(([, read]) => members.some((member) => read(member) !== null))
  const rows = members.map((member) => [
    member.id,
    member.address,
    member.role ?? "no answer",
    numberOf(member.term),
    numberOf(member.applied),
    numberOf(member.lag),
    ...told.map(([, read]) => read(member) ?? ""),
    member.notes.join("; ")
  ])
  const names = ["id", "address", "role", "term", "applied", "lag", ...told.map(([name]) => name), ""]
  return ["", ...Table.print([names, ...rows])]
}

const alarmsOf = (alarms: StatusReport["alarms"]): ReadonlyArray<string> =>
  alarms.length === 0
    ? []
    : ["", "Alarms, until `effect-raft alarms clear`:", ...AlarmTable.print(alarms)]

const backupLine = ({ backup }: StatusReport): ReadonlyArray<string> =>
  backup === null
    ? []
    : ["", `Last backup: ${FormatUnits.time(backup.at)}${backup.by === null ? "" : `, by ${backup.by}`}`]

export const print = (report: StatusReport): string => {
  const { absentLeader, alarms, cluster, commit, leader, members, reasons, term, unreachable } = report
  if (leader !== null) {
    const headline = `${leader} leads cluster ${cluster} in term ${term}. Entry ${commit} is committed.`
    return [headline, ...tableOf(members), ...backupLine(report), ...alarmsOf(alarms)].join("\n")
  }
  const told = Object.entries(reasons)
  if (told.length === 0) {
    return [`No node of cluster ${cluster} answers.`, "", ...Table.print(Object.entries(unreachable))].join("\n")
  }
  const why = told.flatMap((
    [id, sentences]
  ) => ["", `${id} says:`, ...sentences.map((each) => `  ${HelpText.withCommands(each)}`)])
  const headline = absentLeader === null
    ? `Cluster ${cluster} has no leader.`
    : `${absentLeader} leads cluster ${cluster}, as others say, and does not answer.`
  return [headline, ...tableOf(members), ...alarmsOf(alarms), ...why].join("\n")
}
