/**
 * Compares the states of the members, and tells a node if its state is not that of a majority.
 *
 * All members apply the same commands to the same state, so their states are equal after each entry. Where they are
 * not, a handler depends on its machine, or two releases compute different things. Nothing else shows that.
 *
 *     the leader names an entry ─► each member applies it, and keeps its state ─► hashes it, and tells all others
 *
 * To keep a state costs nothing. To hash it takes as long as to write a snapshot. So the leader asks again only after a
 * hundred times as long, and others run while a node hashes.
 *
 * A node that starts applies its log again, perhaps with another release. If no entry follows, it asks by itself.
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import type { Index, NodeId } from "../../../engine/data/LogPosition.ts"
import type { Membership } from "../../../engine/data/membership/Membership.ts"
import * as Checksum from "../../../shared/Checksum.ts"
import type { KeptState } from "../../../StateMachine.ts"
import type { Notes } from "../../../Transport.ts"
import { Backoff } from "../../primitives/backoff.ts"
import type { EngineClock } from "../engineClock.ts"
import * as JsonChannel from "../peers/jsonChannel.ts"
import type { Alarms } from "./alarms.ts"
import { type Difference, membersOf, StateHashes } from "./stateHashes.ts"

export interface Options {
  readonly id: NodeId
  readonly clock: EngineClock
  readonly alarms: Pick<Alarms, "has" | "raise">
  readonly membership: () => Membership
  readonly notes: Notes
  /** The last entry in the log, if this node leads. */
  readonly leadsTo: () => Index | undefined
  /** The last entry in the log when the node started. */
  readonly lastAtStart: Index
  /** See `StateMachine`. */
  readonly keep: (() => KeptState | undefined) | undefined
  /** Called when this node is asked for its state. `reached` must be called soon. */
  readonly onAsked: () => void
  /** Called when a majority has another state than this node. */
  readonly onOutvoted: (what: string) => void
}

/**
 * The pauses between two comparisons, in milliseconds. The first ones follow each other quickly, because most
 * differences come with a new release and show at once.
 */
const firstPause = 10
const longestPause = 1000

/**
 * After so many milliseconds the leader asks again if some member has not answered, for example because it was down.
 */
const patience = 10_000

/** The pauses of a node that has started. Where commands come, it is further on before the first one is over. */
const afterStart = { first: 100, longest: patience }

/**
 * The part of its time in which a node may compare states, and how many milliseconds it may be ahead of that. So the
 * first comparisons of small states need no rest.
 */
const share = 0.01
const credit = 500

/**
 * After so many milliseconds of work a node rests, so that it has the time for others while it hashes a large state.
 */
const longestTurn = 2

/** How many times as long as the work it rests then. */
const rest = 4

const never = Number.POSITIVE_INFINITY

/** Asks for the state after an entry, or tells that of the sender, and how many milliseconds it took to hash it. */
const Message = Schema.Struct({
  after: Schema.Natural,
  state: Schema.optionalKey(Schema.String),
  took: Schema.optionalKey(Schema.Natural)
})
const messages = JsonChannel.make<typeof Message.Type>(Message)

interface Told {
  readonly after: Index
  readonly state: string
  readonly took?: number
}

const advice = "Run the same release on all nodes, and use nothing but the arguments in handlers. " +
  "A node that still differs after a restart needs an empty disk"

export class DivergenceCheck {
  private readonly options: Options
  private readonly news = Latch.makeUnsafe()
  private readonly told = new StateHashes()
  /** The last entry that this node has applied. */
  private done: Index = 0
  /** The entry after which this node keeps its state; 0 if it was not asked. */
  private wanted: Index = 0
  private kept: { readonly after: Index; readonly state: KeptState; readonly worked: number } | undefined
  /** The last entry that this node has named as the leader, and when. */
  private asked: { readonly after: Index; readonly at: number } = { after: 0, at: 0 }
  /** Up to this time, the part for comparisons is used up. */
  private usedUntil = Number.NEGATIVE_INFINITY
  /** How many milliseconds the slowest member took for the newest comparison. */
  private slowest = { after: 0, took: 0 }
  private pause = firstPause
  /** As the leader, this node waits for another entry before it asks again. */
  private isQuiet = true
  /** When this node next asks for the state after `lastAtStart`; undefined until it has applied that entry. */
  private nextQuestionAt: number | undefined
  private readonly startPause = new Backoff(afterStart)

  constructor(options: Options) {
    this.options = options
    options.notes.listen(this.receive)
  }

  /** The state machine must stop for a moment at this entry; infinity if it need not stop. */
  get stop(): Index {
    return this.wanted > this.done ? this.wanted : never
  }

  /** Call it between two batches of commands. `done` is the last entry that was applied. */
  reached(done: Index): void {
    const { done: before, isQuiet, options: { clock, keep, lastAtStart, leadsTo }, wanted } = this
    this.done = done
    if (done > before && (done === lastAtStart || isQuiet && leadsTo() !== undefined)) this.news.openUnsafe()
    if (wanted === 0 || done < wanted) return
    this.wanted = 0
    const begin = clock.now()
    const state = done === wanted ? keep?.() : undefined
    if (state === undefined) return
    this.kept = { after: done, state, worked: clock.now() - begin }
    this.news.openUnsafe()
  }

  readonly run: Effect.Effect<never> = Effect.suspend(() => {
    this.news.closeUnsafe()
    const { kept } = this
    this.kept = undefined
    if (kept !== undefined) return this.tell(kept)
    const asLeader = this.ask()
    this.isQuiet = asLeader === never
    const pause = Math.min(asLeader, this.askAfterStart())
    const next = pause === never ? this.news.await : Effect.timeoutOption(this.news.await, Math.max(1, pause))
    return Effect.andThen(this.judge(), next)
  }).pipe(Effect.forever)

  /** As the leader, asks all members for their state if it is time to. Returns in how many milliseconds it will be. */
  private ask(): number {
    const { clock, keep, leadsTo, membership } = this.options
    const after = keep === undefined ? undefined : leadsTo()
    if (after === undefined) return never
    const isNew = after > this.asked.after
    if (!isNew && this.told.isComplete(after, membership())) return never
    const now = clock.now()
    const at = isNew ? Math.max(this.usedUntil, this.asked.at + this.pause) : this.asked.at + patience
    if (now < at) return at - now
    this.asked = { after, at: now }
    this.pause = Math.min(longestPause, 2 * this.pause)
    this.want(after)
    this.send({ after })
    return this.pause
  }

  /**
   * Asks for the state that this node has come to after its start, as long as no entry follows and some member has not
   * answered. Returns in how many milliseconds it will ask.
   */
  private askAfterStart(): number {
    const { clock, id, keep, lastAtStart: after, membership } = this.options
    const isThere = keep !== undefined && after > 0 && this.done === after && this.members.includes(id)
    if (!isThere || this.told.isComplete(after, membership())) return never
    const now = clock.now()
    this.nextQuestionAt ??= now + this.startPause.failed(now)
    if (now < this.nextQuestionAt) return this.nextQuestionAt - now
    this.nextQuestionAt = now + this.startPause.failed(now)
    this.want(after)
    // The others hear of the new state first. Otherwise they would compare the one from before the start again.
    if (this.told.get(after, id) !== undefined) this.send({ after })
    return this.nextQuestionAt - now
  }

  /** Somebody wants to know the state after an entry. */
  private want(after: Index): void {
    const state = this.told.get(after, this.options.id)
    if (state !== undefined) this.learn(this.options.id, { after, state })
    else if (after >= this.done && (this.stop === never || after < this.wanted)) {
      this.wanted = after
      this.options.onAsked()
    }
  }

  /** Hashes a state in bites. A state that cannot be written is not compared; its snapshots say why. */
  private tell({ after, state, worked }: NonNullable<DivergenceCheck["kept"]>): Effect.Effect<void> {
    const { clock, id } = this.options
    const hash = Effect.gen({ self: this }, function*() {
      let [sum, size, total, turn, begin] = [0, 0, worked, 0, clock.now()]
      for (const piece of state.bytes()) {
        sum = Checksum.crc32(piece, sum)
        size += piece.length
        turn += clock.now() - begin
        if (turn > longestTurn) {
          total += turn
          yield* Effect.sleep(rest * turn)
          turn = 0
        } else yield* Effect.yieldNow
        begin = clock.now()
      }
      this.learn(id, { after, state: `${state.form} ${size} ${sum}`, took: Math.ceil(total + turn) })
    })
    return Effect.catchDefect(hash, () => Effect.void)
  }

  /** Records what the state of a member is. All others hear of that of this node. */
  private learn(id: NodeId, told: Told): void {
    const now = this.options.clock.now()
    this.told.add(told.after, id, told.state, now)
    this.use(told.after, told.took ?? 0, now)
    if (id === this.options.id) this.send(told)
  }

  /** Members hash at the same time. So the slowest one counts. */
  private use(after: Index, took: number, now: number): void {
    const before = after > this.slowest.after ? 0 : after === this.slowest.after ? this.slowest.took : took
    if (took <= before) return
    this.slowest = { after, took }
    this.usedUntil = Math.max(this.usedUntil, now - credit / share) + (took - before) / share
  }

  private send(message: typeof Message.Type): void {
    const { id, notes } = this.options
    for (const member of this.members) if (member !== id) notes.send(member, messages.write(message))
  }

  private get members(): ReadonlyArray<NodeId> {
    return membersOf(this.options.membership())
  }

  private readonly receive = (note: Uint8Array, from: NodeId, isClient: boolean): void => {
    const read = isClient ? Option.none() : messages.read(note)
    // Peers that are no members can invent names, and there is no bound on those.
    if (Option.isNone(read) || !this.members.includes(from)) return
    const { after, state, took = 0 } = read.value
    if (state === undefined) this.want(after)
    else this.learn(from, { after, state, took })
    this.news.openUnsafe()
  }

  private judge(): Effect.Effect<void> {
    const { clock, id, membership } = this.options
    const differences = this.told.judge(id, membership(), clock.now())
    return Effect.forEach(differences, (difference) => this.report(difference), { discard: true })
  }

  private report({ isClear, members, what }: Difference): Effect.Effect<void> {
    const { alarms, id, onOutvoted } = this.options
    if (isClear && members.includes(id)) onOutvoted(`${what}. ${advice}`)
    const about = members.join(", ")
    if (alarms.has("state", about)) return Effect.void
    alarms.raise("state", about, what)
    return Effect.logError(`${what}. ${advice}`)
  }
}
