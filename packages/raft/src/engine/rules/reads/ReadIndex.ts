/**
 * Linearizable reads without a log entry (§6.4).
 *
 * A leader may have been replaced without knowing it. Before it answers a read it therefore begins a new heartbeat
 * round and waits until a majority has answered that one: answers to earlier messages prove nothing. A new leader does
 * not know what is committed until an entry of its own term is, so a read never goes below that entry.
 *
 * Any node can answer. It asks the leader which entry it must have applied, and waits until it has. The question and
 * its answer can be lost, so the node asks again until it has an answer. Asking twice does no harm, because the read
 * came before both questions. Each question carries a random nonce, in its field `round`: after a restart an answer to
 * an earlier read must not be taken for one to this.
 */
import * as Chance from "../../data/Chance.ts"
import type { Read } from "../../data/Input.ts"
import * as Log from "../../data/Log.ts"
import * as Membership from "../../data/membership/Membership.ts"
import type { ReadReply, RequestRead } from "../../data/Message.ts"
import { type Next, next, send } from "../../data/Next.ts"
import type { Output } from "../../data/Output.ts"
import {
  type Asker,
  type ForwardedRead,
  isLeader,
  type Leader,
  type PendingRead,
  type State
} from "../../data/State.ts"
import * as Heartbeat from "../election/Heartbeat.ts"
import * as LeaderLease from "./LeaderLease.ts"

// ---- on the leader ----

/** Answers by the lease if the caller allows it and there is one. Otherwise begins a heartbeat round for the read. */
export const onRead = (state: State<Leader>, { isLease, read }: Read): Next => {
  const index = readIndex(state)
  const validUntil = isLease ? LeaderLease.leaseEnd(state) : Number.NEGATIVE_INFINITY
  if (state.now < validUntil) return next(state, { _tag: "ReadReady", read, index, validUntil })
  return confirmByRound(state, read, undefined)
}

/** The entry that a read must see: all that is committed by now, here or under an earlier leader. */
const readIndex = ({ commit, role }: State<Leader>): number => Math.max(commit, role.since)

const confirmByRound = (state: State<Leader>, read: number, asker: Asker | undefined): Next => {
  const asking = Heartbeat.beginRound(state)
  const pending: PendingRead = { read, asker, sequence: asking.role.sequence, index: readIndex(state) }
  return next({ ...asking, role: { ...asking.role, reads: [...asking.role.reads, pending] } })
}

/**
 * Another node wants to answer a read. With a lease the leader replies at once; the other node need not know its end.
 */
export const onRequestRead = (state: State<Leader>, { from, isLease, read, round: nonce }: RequestRead): Next => {
  const asker: Asker = { id: from, round: nonce }
  if (isLease && state.now < LeaderLease.leaseEnd(state)) {
    return next(tellCommitNow(state), readReply(state, asker, read, readIndex(state)))
  }
  const isAsked = state.role.reads.some((each) =>
    each.asker?.id === from && each.asker.round === nonce && each.read === read
  )
  return isAsked ? next(state) : confirmByRound(state, read, asker)
}

/** Sends the commit index without the usual delay: a node that answers a read waits for it. */
const tellCommitNow = (state: State<Leader>): State<Leader> => ({
  ...state,
  role: { ...state.role, newsDeadline: state.now }
})

const readReply = (state: State, { id, round }: Asker, read: number, index: number): Output =>
  send(state, id, { _tag: "ReadReply", from: state.id, term: state.term, read, round, index })

/** Answers the reads whose round a majority has confirmed, and forgets earlier rounds. */
export const answerConfirmed = (state: State): Next | undefined => {
  if (!isLeader(state) || (state.role.reads.length === 0 && state.role.rounds.length <= 1)) return undefined
  const confirmed = Heartbeat.confirmedRound(state)
  const [, second] = state.role.rounds
  const rounds = second !== undefined && second.sequence <= confirmed
    ? state.role.rounds.slice(state.role.rounds.findLastIndex((round) => round.sequence <= confirmed))
    : state.role.rounds
  const isReady = (each: PendingRead) => each.sequence <= confirmed && each.index <= state.commit
  const ready = state.role.reads.filter(isReady)
  if (ready.length === 0 && rounds === state.role.rounds) return undefined
  const waiting = ready.length === 0 ? state.role.reads : state.role.reads.filter((each) => !isReady(each))
  const outputs = ready.map(({ asker, index, read }): Output =>
    asker === undefined
      ? { _tag: "ReadReady", read, index, validUntil: Number.POSITIVE_INFINITY }
      : readReply(state, asker, read, index)
  )
  const answered = { ...state, role: { ...state.role, rounds, reads: waiting } }
  return next(ready.some(({ asker }) => asker !== undefined) ? tellCommitNow(answered) : answered, ...outputs)
}

// ---- on the other nodes ----

/**
 * Keeps the read until the leader has answered. Fails without a leader, and on a witness, which has no state to read.
 */
export const forwardRead = (state: State, { isLease, read }: Read): Next => {
  if (state.leader === undefined || Membership.isWitness(Log.membershipOf(state.log, state.id), state.id)) {
    return next(state, { _tag: "ReadFailed", read })
  }
  const [nonce, seed] = Chance.draw(state.seed)
  return next({ ...state, seed, forwarded: [...state.forwarded, { read, round: nonce, isLease, asked: undefined }] })
}

/** Asks the leader for each read that has no answer. If this node leads by now, it confirms the reads itself. */
export const askLeader = (state: State): Next | undefined => {
  if (state.forwarded.length === 0 || state.leader === undefined) return undefined
  if (isLeader(state)) return next(adoptForwarded(state))
  const { leader, now, term } = state
  if (!state.forwarded.some((each) => isQuestionDue(state, each))) return next(state)
  const outputs: Array<Output> = []
  const forwarded = state.forwarded.map((each) => {
    if (!isQuestionDue(state, each)) return each
    const { isLease, read, round } = each
    outputs.push(send(state, leader, { _tag: "RequestRead", from: state.id, term, read, round, isLease }))
    return { ...each, asked: { leader, term, at: now } }
  })
  return next({ ...state, forwarded }, ...outputs)
}

/** Begins one round for all reads that this node wanted to ask another leader about. */
const adoptForwarded = (state: State<Leader>): State<Leader> => {
  const asking = Heartbeat.beginRound({ ...state, forwarded: [] })
  const { sequence } = asking.role
  const index = readIndex(state)
  const reads = state.forwarded.map(({ read }): PendingRead => ({ read, asker: undefined, sequence, index }))
  return { ...asking, role: { ...asking.role, reads: [...asking.role.reads, ...reads] } }
}

/** A new leader is asked at once. The same one is asked again after two heartbeat intervals without an answer. */
const isQuestionDue = ({ now, settings, term }: State, { asked }: ForwardedRead): boolean =>
  asked === undefined || asked.term !== term || now - asked.at >= 2 * settings.heartbeatInterval

/** The answer of an earlier leader counts as well: it led when it answered, and the read came before that. */
export const onReadReply = (state: State, { index, read, round: nonce }: ReadReply): Next => {
  const forwarded = state.forwarded.filter((each) => each.read !== read || each.round !== nonce)
  if (forwarded.length === state.forwarded.length) return next(state)
  return next({ ...state, forwarded }, { _tag: "ReadReady", read, index, validUntil: Number.POSITIVE_INFINITY })
}
