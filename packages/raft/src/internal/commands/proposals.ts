/**
 * Commands of callers on this node, from the request to the answer.
 *
 * A command waits here until it is known where it goes. If this node leads, it goes into its own log, and its position
 * there tells which reply is its own. Otherwise the session of this node sends it to the leader. If a later leader has
 * written other entries in its place, the command did not happen, and waits again, before all that came later. If a
 * caller is interrupted, its command goes on, and may still be applied.
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type { Index, LogPosition, Term } from "../../engine/data/LogPosition.ts"
import type { Accepted, Refused } from "../../engine/data/Output.ts"
import type { State } from "../../engine/data/State.ts"
import * as Engine from "../../engine/Engine.ts"
import * as Entries from "../../Entries.ts"
import type { Options as Config } from "../../RaftConfig.ts"
import { Busy, NotLeader, Unknown } from "../../RaftError.ts"
import * as Text from "../../shared/Text.ts"
import type { PackedCommands } from "../driver/packedCommands.ts"
import type { Destination } from "../driver/requests/leaderRouting.ts"
import { type Caller, PendingRequests, type Resume } from "../driver/requests/pendingRequests.ts"
import type { RequestError } from "../driver/requests/requestErrors.ts"
import type { Applied } from "../observability/tracing/callSpans.ts"
import { countFitting, hasRoom, type Limits } from "../primitives/batchLimits.ts"
import type { Admission, Refusal } from "./admission.ts"
import { CommandBuffer } from "./commandBuffer.ts"
import * as CommandResult from "./commandResult.ts"
import { mostBytes, type Rows } from "./entryFormat.ts"
import type { ForwardedCommand } from "./forwarding/forwardSender.ts"
import { type Fate, join } from "./outcome.ts"
import type { Sessions } from "./sessions/sessions.ts"

/** Commands that have come between two turns. They share their memory. */
interface Arrivals {
  /** The check of the door when the first of them came. */
  check: Admission["check"]
  /** Empty as long as more commands come. */
  rows: Rows
}

/** How many bytes the command at `place` has, behind the kind of its entry. */
const sizeIn = ({ ends }: Rows, place: number): number =>
  (ends[place] ?? 0) - (place === 0 ? 0 : ends[place - 1] ?? 0) - 1

const noRows: Rows = { bytes: new Uint8Array(0), ends: [] }

class Proposal implements Caller, ForwardedCommand {
  answer: Resume | undefined
  expiresAt: number | undefined = undefined
  receiver: ForwardedCommand["receiver"] = undefined
  isSent = false
  isForwarded = false
  /** The check that the command has passed. */
  check: Admission["check"]
  /** Its place in the log of this node, which led in this term. The index is 0 without one. */
  index: Index = 0
  term: Term = 0
  /** Where its bytes are, and how many. */
  readonly arrivals: Arrivals
  readonly place: number
  size: number

  constructor(answer: Resume, arrivals: Arrivals, place: number, size: number) {
    this.answer = answer
    this.check = arrivals.check
    this.arrivals = arrivals
    this.place = place
    this.size = size
  }

  get payload(): Uint8Array {
    const { arrivals: { rows: { bytes, ends } }, place } = this
    const end = ends[place] ?? 0
    return bytes.subarray(end - this.size, end)
  }
}

const exitOf = (refusal: Refusal): Exit.Exit<never, Busy> =>
  refusal instanceof Busy ? Exit.fail(refusal) : Exit.die(refusal)

export class Proposals {
  readonly callers = new PendingRequests<Proposal>()
  private readonly config: Config
  /** What may wait here, and what goes into the log together. */
  private readonly limits: Limits
  private readonly batch: Limits
  private readonly wake: () => void
  private readonly door: Pick<Admission, "check" | "refusalOf">
  private bytes = 0
  private readonly buffer = new CommandBuffer()
  /** Those whose commands are in the buffer. */
  private arrivals: Arrivals = { check: undefined, rows: noRows }
  /** Those that are in no log, and were not sent. */
  private waiting: Array<Proposal> = []
  /** Those that the engine was given last. */
  private taken: ReadonlyArray<Proposal> = []
  /** Those in the log of this node, in its order. */
  private placed: Array<Proposal> = []

  constructor(config: Config, wake: () => void, door: Pick<Admission, "check" | "refusalOf">) {
    this.config = config
    this.limits = { count: config.maxRequests, bytes: config.maxRequestBytes }
    this.batch = { count: config.maxEntriesPerMessage, bytes: config.maxMessageBytes }
    this.wake = wake
    this.door = door
  }

  /**
   * Succeeds with the reply of the state machine. If there is one, `applied` is called before. `isKnown` says that the
   * program has encoded the command by the schemas of its service.
   */
  propose(command: Uint8Array | string, isKnown = false, applied?: Applied): Effect.Effect<unknown, RequestError> {
    return Effect.callback((resume) => this.submit(command, isKnown, resume, applied))
  }

  /** Does the same for a function that waits instead of a fiber. */
  submit(command: Uint8Array | string, isKnown: boolean, resume: Resume, applied?: Applied): void {
    const answer = applied === undefined ? resume : telling(applied, resume)
    const { arrivals, buffer, callers, config: { maxCommandBytes } } = this
    if (buffer.count === 0) arrivals.check = this.door.check
    // Quicker: such a text is encoded with the others. Until then each character counts as one byte.
    const isOpen = isKnown && typeof command === "string" && arrivals.check?.isUniform !== false
      && command.length * mostBytes <= maxCommandBytes
    const entry = isOpen || typeof command !== "string" ? command : Text.encode(command)
    const refusal = this.refusalOf(entry, isOpen, isKnown)
    const proposal = new Proposal(answer, arrivals, buffer.count, entry.length)
    callers.add(proposal)
    this.bytes += entry.length
    if (refusal !== undefined) return this.complete(proposal, refusal)
    buffer.add(entry)
    this.waiting.push(proposal)
    this.wake()
  }

  /** Why a command cannot wait here; undefined if it can. `isOpen` says that the door would let it pass. */
  private refusalOf(command: Uint8Array | string, isOpen: boolean, isKnown: boolean) {
    const { callers: { count, stopped } } = this
    if (stopped !== undefined) return Exit.fail(stopped)
    const refusal = isOpen ? undefined : this.door.refusalOf(command, command.length, isKnown)
    if (refusal !== undefined) return exitOf(refusal)
    return hasRoom(this.limits, count, this.bytes, command.length) ? undefined : Exit.fail(this.busy())
  }

  /** Whether commands wait. */
  get isWaiting(): boolean {
    return this.waiting.length > 0
  }

  /** Begins the time of the commands that have come since this was called last. */
  begin(now: number): void {
    this.endArrivals()
    this.callers.begin(this.waiting, now + this.config.requestTimeout)
  }

  /** Takes the commands out of the buffer, so that they can be read. */
  private endArrivals(): void {
    if (this.buffer.count === 0) return
    const { arrivals, waiting } = this
    arrivals.rows = this.buffer.endBatch()
    this.arrivals = { check: undefined, rows: noRows }
    // They are the last ones that wait. Their texts may have more bytes than characters.
    for (let last = waiting.length - 1; last >= 0; last--) {
      const proposal = waiting[last]
      if (proposal?.arrivals !== arrivals) return
      const before = proposal.size
      proposal.size = sizeIn(arrivals.rows, proposal.place)
      this.bytes += proposal.size - before
    }
  }

  /** Returns the first commands that wait and fit into one batch, as entries of the log. */
  take(): Rows | undefined {
    this.checkAgain()
    const taken = this.waiting.splice(0, countFitting(this.waiting, this.batch, sizeOf))
    this.taken = taken
    const [first] = taken
    if (first === undefined) return undefined
    const { arrivals } = first
    // Quicker: commands that have come together are in the form of the log already.
    const isWhole = taken.length === arrivals.rows.ends.length
      && taken.every((each, place) => each.arrivals === arrivals && each.place === place)
    return isWhole ? arrivals.rows : Entries.commands(0, 0, taken.map(({ payload }) => payload))
  }

  /** Lets the session of this node send all commands that wait. */
  forward(session: Pick<Sessions, "push">): void {
    this.checkAgain()
    for (const proposal of this.waiting) {
      proposal.isForwarded = true
      proposal.receiver = (exit, index) => this.complete(proposal, exit, index)
      session.push(proposal)
    }
    this.waiting = []
  }

  accepted({ from, term }: Accepted): void {
    let index = from
    for (const proposal of this.taken) {
      proposal.index = index++
      proposal.term = term
      this.placed.push(proposal)
    }
    this.taken = []
  }

  /** The engine did not take the commands. If this node has just lost leadership, they wait for the next leader. */
  refused({ reason }: Refused, { leader, route }: Destination): void {
    const { taken } = this
    this.taken = []
    if (reason === "NotLeader" && route !== "engine") this.waiting.unshift(...taken)
    else for (const each of taken) this.fail(each, reason === "Busy" ? this.busy() : new NotLeader({ leader }))
  }

  /** Whether commands of an earlier term are in the log of this node, and may still be committed. */
  isUndecided(term: Term): boolean {
    const [first] = this.placed
    return first !== undefined && first.term < term
  }

  /** The state machine has applied entries up to `last`, and these commands among them. */
  applied(commands: PackedCommands, replies: ReadonlyArray<unknown>, last: LogPosition): void {
    if (this.placed.length === 0) return
    const wasUndecided = this.isUndecided(last.term)
    let done = 0
    for (let place = 0; place < commands.length; place++) {
      const proposal = this.placed[done]
      if (proposal === undefined) break
      if (proposal.index !== commands.indexOf(place) || proposal.term !== commands.termOf(place)) continue
      done++
      this.complete(proposal, CommandResult.ofReply(replies[place]), proposal.index)
    }
    if (done > 0) this.placed = this.placed.slice(done)
    if (wasUndecided) this.takeBack(last.term)
  }

  /**
   * An entry of this term is applied, so those of earlier terms that are not yet never will be. Later commands have
   * waited for this.
   */
  private takeBack(term: Term): void {
    const gone = this.placed.filter((each) => each.term < term)
    this.placed = this.placed.filter((each) => each.term >= term)
    for (const proposal of gone) proposal.index = 0
    this.waiting.unshift(...gone)
    this.wake()
  }

  /**
   * A snapshot has brought the state machine to `index`. Nobody can tell what became of the commands up to there, or
   * what their replies are.
   */
  restored(index: Index): void {
    const covered = this.placed.filter((each) => each.index <= index)
    this.placed = this.placed.filter((each) => each.index > index)
    for (const each of covered) this.fail(each, new Unknown({ position: positionOf(each) }))
  }

  /** Fails the commands that have waited too long. One that never reached a leader certainly did not happen. */
  expire(now: number, state: State): void {
    for (const each of this.callers.late(now)) this.fail(each, errorOf(each, state))
    this.forgetAnswered()
  }

  /** Refuses commands that some member does not know, if the members have changed while they waited. */
  private checkAgain(): void {
    this.endArrivals()
    const { check } = this.door
    let hasRefused = false
    for (const each of this.waiting) {
      if (each.check === check) continue
      each.check = check
      const refusal = this.door.refusalOf(each.payload, each.size, true)
      if (refusal === undefined) continue
      hasRefused = true
      this.complete(each, exitOf(refusal))
    }
    if (hasRefused) this.forgetAnswered()
  }

  private forgetAnswered(): void {
    const isOpen = (each: Proposal) => !isAnswered(each)
    if (this.waiting.some(isAnswered)) this.waiting = this.waiting.filter(isOpen)
    if (this.placed.some(isAnswered)) this.placed = this.placed.filter(isOpen)
  }

  private busy(): Busy {
    return new Busy({ retryAfter: this.config.heartbeatInterval })
  }

  private fail(proposal: Proposal, error: RequestError): void {
    this.complete(proposal, Exit.fail(error))
  }

  private complete(proposal: Proposal, exit: Exit.Exit<unknown, RequestError>, index?: Index): void {
    if (proposal.answer === undefined) return
    // No caller waits for the command any more. If it was not sent to the leader yet, it never will be.
    proposal.receiver = undefined
    this.bytes -= proposal.size
    this.callers.settle(proposal, exit, index, proposal.isForwarded)
  }
}

/** A function of its own: inside of `submit`, this closure would take memory for each command, also if unused. */
const telling = (applied: Applied, resume: Resume): Resume => (exit, index, isForwarded = false) => {
  if (index !== undefined) applied(index, isForwarded)
  resume(exit)
}

const sizeOf = ({ size }: Proposal): number => size

const isAnswered = ({ answer }: Proposal): boolean => answer === undefined

const positionOf = ({ index, term }: Proposal): LogPosition | undefined => index === 0 ? undefined : { term, index }

/** What became of a command: it may have a place in the log of this node, or have left for the leader. */
const fateOf = (proposal: Proposal, state: State): Fate => {
  const sent = proposal.isSent ? "MayHaveHappened" : "DidNotHappen"
  const position = positionOf(proposal)
  return position === undefined ? sent : join(sent, fates[Engine.outcomeOf(state, position)])
}

const fates = {
  Committed: "Happened",
  Rejected: "DidNotHappen",
  InProgress: "MayHaveHappened",
  Unknown: "MayHaveHappened"
} as const

const errorOf = (proposal: Proposal, state: State): RequestError =>
  CommandResult.errorOf({
    fate: fateOf(proposal, state),
    position: positionOf(proposal),
    // A command that has waited for another leader all the time does not care how far this node is.
    isBehind: state.applied < state.commit && (proposal.isForwarded || proposal.index > 0 || state.leader === state.id)
  })
