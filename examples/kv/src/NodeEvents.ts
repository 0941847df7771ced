/**
 * Derives human-readable events from two consecutive samples of a node. Only the leader reports cluster-wide events, so
 * each appears once.
 */
import * as Format from "./page/Format.ts"
import { lostMillis, type NodeEvent, type Sample } from "./page/Sample.ts"

type Event = Omit<NodeEvent, "at">

/** The events of node `id`. An undefined `before` means that the node has just started. */
export const between = (id: string, before: Sample | undefined, after: Sample): ReadonlyArray<NodeEvent> => {
  const events = before === undefined
    ? [note(`${id} started.`), ...ofRole(id, undefined, after)]
    : [...ofRole(id, before, after), ...ofSnapshot(id, before, after), ...ofOthers(id, before, after)]
  return events.map((event) => ({ at: after.at, ...event }))
}

const change = (text: string): Event => ({ kind: "change", text })

const trouble = (text: string): Event => ({ kind: "trouble", text })

const note = (text: string): Event => ({ kind: "note", text })

const ofRole = (id: string, before: Sample | undefined, { role, term }: Sample): ReadonlyArray<Event> => {
  if (before?.role === role && before.term === term) return []
  if (role === "leader") return [change(`${id} was elected leader for term ${term}.`)]
  const stepsDown = before?.role === "leader" ? [trouble(`${id} stepped down.`)] : []
  return role === "candidate" ? [...stepsDown, note(`${id} started an election for term ${term}.`)] : stepsDown
}

const ofSnapshot = (id: string, before: Sample, { snapshot }: Sample): ReadonlyArray<Event> =>
  snapshot > before.snapshot ? [note(`${id} has a new snapshot, up to entry ${Format.count(snapshot)}.`)] : []

const ofOthers = (id: string, before: Sample, after: Sample): ReadonlyArray<Event> =>
  before.role === "leader" && after.role === "leader"
    ? [...ofReachability(id, before, after), ...ofMembers(before, after)]
    : []

/**
 * Reports nodes that stopped or resumed responding to the leader. A long gap between the samples means that the leader
 * itself was paused. Every peer then looks silent, so this function reports nothing.
 */
export const ofReachability = (id: string, before: Sample | undefined, after: Sample): ReadonlyArray<Event> =>
  before === undefined || after.at - before.at > lostMillis ? [] : after.others.flatMap((other) => {
    const wasLost = before.others.some((each) => each.id === other.id && each.silence >= lostMillis)
    const isLost = other.silence >= lostMillis
    if (wasLost === isLost) return []
    return [isLost ? trouble(`${other.id} is not responding to ${id}.`) : change(`${other.id} is responding again.`)]
  })

const ofMembers = (before: Sample, after: Sample): ReadonlyArray<Event> => {
  const roleIn = ({ members }: Sample, id: string) => members.find((member) => member.id === id)?.role
  const changed = after.members.filter(({ id, role }) => roleIn(before, id) !== role)
  const removed = before.members.filter(({ id }) => roleIn(after, id) === undefined)
  return [
    ...changed.map(({ id, role }) => {
      if (roleIn(before, id) === undefined) return change(`${id} joined as a ${role}.`)
      return change(role === "voter" ? `${id} was promoted to voter.` : `${id} was demoted to learner.`)
    }),
    ...removed.map(({ id }) => change(`${id} is no longer a member.`))
  ]
}
