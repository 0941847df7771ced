/**
 * The leader's heartbeats, and the rounds in which it asks whether it still leads (§3.4, §6.2, §6.4).
 *
 * Rounds are numbered; messages carry the number in their field `sequence`, and answers repeat it. A leader knows that
 * it still led when a round began once a majority has answered a message of that round or of a later one.
 */
import { type Next, next } from "../../data/Next.ts"
import * as Quorum from "../../data/Quorum.ts"
import type { Leader, State } from "../../data/State.ts"
import * as Roles from "./Roles.ts"

/** Begins a new round. All messages of it are sent after this moment. */
export const beginRound = (state: State<Leader>): State<Leader> => {
  const sequence = state.role.sequence + 1
  const rounds = [...state.role.rounds, { sequence, at: state.now }]
  return { ...state, role: { ...state.role, sequence, rounds } }
}

/** The newest round that a majority has answered. */
export const confirmedRound = (state: State<Leader>): number =>
  Quorum.reachedByOthers(state, state.role.sequence, (progress) => progress?.acknowledged ?? 0)

/** When the leader began the oldest round that no majority has answered; now, if all are answered. */
const askedAt = (state: State<Leader>): number => {
  const confirmed = confirmedRound(state)
  return state.role.rounds.find(({ sequence }) => sequence > confirmed)?.at ?? state.now
}

/**
 * When the leader steps down if it hears nothing more: an election timeout after it last heard from a majority (§6.2).
 *
 * A leader whose process was held up has sent no heartbeats meanwhile, so the members had nothing to answer. The
 * election timeout then begins one heartbeat interval before the first round that no majority has answered.
 */
export const quorumDeadline = (state: State<Leader>): number => {
  const { electionTimeout, heartbeatInterval } = state.settings
  const heardAt = Quorum.reachedByOthers(state, state.now, (progress) => progress?.heardAt ?? state.now)
  return electionTimeout + Math.max(heardAt, askedAt(state) - heartbeatInterval)
}

/**
 * When the next heartbeat is due. While all members hold the whole log and know that it is committed, heartbeats only
 * keep them from an election, and fewer are enough.
 */
const nextHeartbeat = ({ commit, log, now, role, settings }: State<Leader>): number => {
  const { electionTimeout, heartbeatInterval, quietHeartbeatInterval = heartbeatInterval } = settings
  const isQuiet = role.reads.length === 0
    && role.progress.every(({ match, toldCommit }) => match === log.last && toldCommit === commit)
  const longest = isQuiet ? Math.min(quietHeartbeatInterval, electionTimeout / 3) : heartbeatInterval
  return now + Math.max(heartbeatInterval, longest)
}

/**
 * A leader without a majority steps down: it cannot commit anything, and another node may lead by now. Otherwise it
 * begins a new round when a heartbeat is due.
 */
export const onTimer = (state: State<Leader>): Next => {
  if (state.now >= quorumDeadline(state)) return Roles.stepDown(state)
  if (state.now < state.role.heartbeatDeadline) return next(state)
  const heartbeatDeadline = nextHeartbeat(state)
  const asking = beginRound(state)
  return next({ ...asking, role: { ...asking.role, heartbeatDeadline } })
}
