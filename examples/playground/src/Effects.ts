/** Describes what the nodes did in some engine steps, such as "n2 and n3 voted for n1". */
import { Describe, type Journal, Log, type Output, type State } from "effect-raft/engine"
import { distinct, entries, list } from "./Phrases.ts"

/** All steps of one node. */
interface Activity {
  readonly before: State.State
  readonly after: State.State
  readonly outputs: ReadonlyArray<Output.Output>
}

/** Returns verb phrases in the past tense, which fits both one node and several. */
type Facts = (activity: Activity) => ReadonlyArray<string>

const sendsOf = ({ outputs }: Activity): ReadonlyArray<Output.Send> =>
  outputs.filter((output) => output._tag === "Send")

const term: Facts = ({ after, before }) => after.term > before.term ? [`moved to term ${after.term}`] : []

const role: Facts = (activity) => {
  const { after, before } = activity
  const isNew = before.role._tag !== after.role._tag || before.term !== after.term
  switch (after.role._tag) {
    case "Leader":
      return isNew ? [`became the leader of term ${after.term}`] : []
    case "Candidate":
      return isNew ? [`became a candidate in term ${after.term}`, "voted for itself"] : []
    case "PreCandidate":
      return [
        ...before.role._tag === "Leader" ? ["stepped down"] : [],
        ...sendsOf(activity).some(({ message }) => message._tag === "RequestPreVote") ? ["started a pre-vote"] : []
      ]
    case "Follower":
      return [
        ...before.role._tag === "Leader" ? ["stepped down"] : [],
        ...before.role._tag === "Candidate" || before.role._tag === "PreCandidate" ? ["stopped campaigning"] : [],
        ...before.role._tag === "Follower" ? [] : term(activity),
        ...after.leader !== undefined && after.leader !== before.leader ? [`followed ${after.leader}`] : []
      ]
  }
}

const writesOf = ({ outputs }: Activity): ReadonlyArray<Output.Write> =>
  outputs.filter((output) => output._tag === "Write")

/** The last entry of the snapshot that the node installed, or 0. */
const restoredBy = ({ outputs }: Activity): number =>
  outputs.findLast((output) => output._tag === "RestoreSnapshot")?.snapshot.index ?? 0

const discards: Facts = (activity) => {
  const { last } = activity.before.log
  const kept = Math.min(...writesOf(activity).map(({ truncateAfter }) => truncateAfter ?? last))
  return kept < last ? [`discarded ${entries(kept + 1, last)}`] : []
}

const additions: Facts = (activity) => {
  const { after, before } = activity
  const restored = restoredBy(activity)
  const appended = Math.min(...writesOf(activity).map(({ append }) => append?.from ?? Number.POSITIVE_INFINITY))
  const first = Math.max(appended, restored + 1)
  const members = Describe.members(Log.membership(after.log))
  return [
    ...restored > before.snapshot.index ? [`installed a snapshot up to entry ${restored}`] : [],
    ...first <= after.log.last ? [`appended ${entries(first, after.log.last)}`] : [],
    ...members === Describe.members(Log.membership(before.log)) ? [] : [`adopted the membership ${members}`]
  ]
}

const commit: Facts = ({ after, before }) =>
  after.commit > before.commit ? [`committed up to entry ${after.commit}`] : []

const snapshot: Facts = (activity) => {
  const { index } = activity.after.snapshot
  const isNew = index > Math.max(activity.before.snapshot.index, restoredBy(activity))
  return isNew ? [`took a snapshot up to entry ${index}`] : []
}

const outcome = (output: Output.Output): string | undefined => {
  switch (output._tag) {
    case "Refused":
      return `rejected the proposal (${output.reason})`
    case "Superseded":
      return `reported its proposed ${entries(output.from, output.to)} as overwritten`
    case "Indeterminate":
      return `reported the outcome of ${entries(output.from, output.to)} as unknown`
    case "ReadReady":
      return `allowed a read at entry ${output.index}`
    case "ReadFailed":
      return "reported a read as failed"
    case "ChangeDone":
      return "completed the membership change"
    case "ChangeRefused":
      return `rejected the membership change (${output.reason})`
    case "ChangeUnknown":
      return "reported the outcome of the membership change as unknown"
    case "TransferDone":
      return `reported that the transfer ended with ${output.leader} as the leader`
    case "TransferFailed":
      return `reported the transfer as failed (${output.reason})`
    default:
      return undefined
  }
}

const outcomes: Facts = ({ outputs }) => outputs.flatMap((output) => outcome(output) ?? [])

/** The votes and acknowledgements that a node counted. */
const tally: Facts = ({ after: { role }, before: { role: earlier } }) => {
  if (role._tag === "Leader" && earlier._tag === "Leader") {
    return role.progress.filter(({ id, match }) => earlier.progress.some((was) => was.id === id && was.match < match))
      .map(({ id, match }) => `recorded that ${id} has the log up to entry ${match}`)
  }
  if (!("granted" in role && "granted" in earlier)) return []
  return role.granted.filter((id) => !earlier.granted.includes(id))
    .map((id) => `counted the ${role._tag === "Candidate" ? "vote" : "pre-vote"} of ${id}`)
}

/** The phrase for a message, which its receivers complete. */
const verbOf = ({ after, message }: Output.Send, { durability }: State.State): string => {
  const isHeld = after > durability.persisted
  switch (message._tag) {
    case "PreVoteReply":
      return `${message.granted ? "granted" : "denied"} a pre-vote to`
    case "VoteReply":
      if (!message.granted) return "denied a vote to"
      return isHeld ? "began to write a vote for" : "voted for"
    case "AppendReply":
      if (!message.accepted) return "rejected an AppendEntries from"
      break
    case "AppendEntries":
      if (!isHeld) return message.runs.length === 0 ? "sent a heartbeat to" : "sent entries to"
      break
    default:
      break
  }
  return isHeld ? `waited for a disk write to send ${message._tag} to` : `sent ${message._tag} to`
}

const messages: Facts = (activity) =>
  [...Map.groupBy(sendsOf(activity), (send) => verbOf(send, activity.after))].map(([verb, sends]) =>
    `${verb} ${list(distinct(sends.map(({ to }) => to)).toSorted())}`
  )

/** Describes each node that has such facts. Nodes with equal facts share a clause. */
const clausesOf = (activities: ReadonlyArray<Activity>, kinds: ReadonlyArray<Facts>): ReadonlyArray<string> =>
  [...Map.groupBy(activities, (activity) => list(distinct(kinds.flatMap((facts) => facts(activity)))))]
    .filter(([facts]) => facts !== "")
    .map(([facts, nodes]) => `${list(nodes.map(({ after }) => after.id))} ${nodes.length > 1 ? "each " : ""}${facts}`)

const activityOf = (turns: ReadonlyArray<Journal.Turn>): ReadonlyArray<Activity> => {
  const [first] = turns
  const last = turns.at(-1)
  return first === undefined || last === undefined
    ? []
    : [{ before: first.before, after: last.after, outputs: turns.flatMap(({ outputs }) => outputs) }]
}

const leaderFirst = ({ after: left }: Activity, { after: right }: Activity): number =>
  Number(right.role._tag === "Leader") - Number(left.role._tag === "Leader") || left.id.localeCompare(right.id)

/** The length in characters from which a description omits new entries and snapshots. */
const maxLength = 220

/**
 * Changes of roles and logs, and responses to clients, take precedence. Without them, the terms, votes and messages
 * appear. The messages also appear if only one node was active.
 */
const describe = (activities: ReadonlyArray<Activity>): string => {
  const using = (...kinds: ReadonlyArray<Facts>) => clausesOf(activities, kinds).join("; ")
  const all = [role, discards, additions, commit, snapshot, outcomes]
  const changes = using(...all)
  if (changes === "") return using(term, tally, messages)
  if (activities.length === 1) return using(...all, messages)
  return changes.length < maxLength ? changes : using(role, discards, commit, outcomes) || changes
}

/** Completes `cause` to a sentence with its effects. */
export const sentence = (cause: string, turns: ReadonlyArray<Journal.Turn>): string => {
  if (turns.length === 0) return `${cause}.`
  const activities = [...Map.groupBy(turns, ({ after }) => after.id).values()].flatMap(activityOf)
  const effects = describe(activities.toSorted(leaderFirst))
  return effects === "" ? `${cause}, and no role or log changed.` : `${cause}: ${effects}.`
}
