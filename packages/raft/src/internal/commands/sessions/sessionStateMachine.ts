/**
 * The layer between the log and the user's state machine. Here each command counts once, the time of the cluster
 * passes, and the members agree on abilities.
 */
import type * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import type { Index, LogPosition } from "../../../engine/data/LogPosition.ts"
import type { Entries } from "../../../Entries.ts"
import { CommandUnsupported, type KeptState, type StateMachine } from "../../../StateMachine.ts"
import type { Applied, ApplyTarget, Taken } from "../../driver/applyTarget.ts"
import type { EngineClock } from "../../driver/engineClock.ts"
import { type ApplyPacked, applyPacked, PackedCommands } from "../../driver/packedCommands.ts"
import * as Eager from "../../primitives/eager.ts"
import { type AppliedEntries, termIn } from "../changes/changeBuffer.ts"
import type { ChangeNotifier } from "../changes/changeNotifier.ts"
import type { CommandRouter } from "../forwarding/commandRouter.ts"
import { NextDue } from "../time/nextDue.ts"
import type { QueryTime } from "../time/queryTime.ts"
import * as Deduplicate from "./deduplicate.ts"
import type { SessionTable } from "./sessionTable.ts"
import * as SessionTableSnapshot from "./sessionTableSnapshot.ts"

export interface Options {
  readonly machine: StateMachine["Service"]
  readonly ledger: SessionTable
  readonly forwarding: Pick<CommandRouter, "applied" | "restored" | "setDue" | "timeAdvanced">
  /** Undefined if nobody can watch this node. */
  readonly feed: ChangeNotifier | undefined
  readonly queryTime: Pick<QueryTime, "advance" | "now" | "setDue">
  readonly clock: EngineClock
  /** The services of the node's program. */
  readonly context: Context.Context<never>
}

interface Piece extends Applied, AppliedEntries, Deduplicate.Answered {
  readonly last: Index
  readonly commands: PackedCommands
  readonly replies: ReadonlyArray<unknown>
}

const none = PackedCommands.of([])

export class SessionStateMachine implements ApplyTarget {
  readonly nameOf: ApplyTarget["nameOf"]
  readonly timeInFunctions: ApplyTarget["timeInFunctions"]
  readonly keep: ApplyTarget["keep"]
  private readonly options: Options
  private readonly nextChange: NextDue
  private readonly applyPacked: ApplyPacked
  private readonly readAtOnce: StateMachine["Service"]["read"]
  /** The last entry that callers have heard of. */
  applied: Index = 0
  /** What `announce` has to tell. */
  private newest: Piece | undefined

  constructor(options: Options) {
    this.options = options
    this.nextChange = new NextDue(options.clock)
    const { apply, read } = options.machine
    this.readAtOnce = Eager.read.find(read) ?? read
    this.applyPacked = applyPacked.find(apply)?.(options.context)
      ?? ((commands) => apply(commands.toArray()))
    this.nameOf = options.machine.nameOf
    this.timeInFunctions = options.machine.timeInFunctions
    const { keep } = options.machine
    this.keep = keep && (() => this.keepWith(keep))
  }

  apply(entries: Entries): Effect.Effect<Applied> {
    const { clock, ledger, machine } = this.options
    const { now } = ledger
    const readAt = clock.now()
    const { commands, last, sent } = Deduplicate.read(entries, ledger, machine.wake !== undefined)
    const { bytes: { length: bytes }, first, runs } = entries
    const obstacle = this.lackedAbility()
    if (obstacle !== undefined) {
      return Effect.succeed({ last: first - 1, commands: none, replies: [], begin: readAt, obstacle })
    }
    const due = ledger.now > now ? this.passTime(ledger.now, readAt) : undefined
    const begin = due === undefined ? readAt : clock.now()
    const piece: Piece = { first, last, runs, bytes, due, commands, sent, replies: [], begin }
    if (commands.length === 0) {
      this.newest = piece
      return Effect.succeed(piece)
    }
    return Eager.map(this.applyPacked(commands), (replies) => {
      this.newest = this.upToObstacle({ ...piece, replies })
      return this.newest
    })
  }

  announce(): void {
    const { newest, options: { feed, forwarding, ledger, machine } } = this
    if (newest === undefined) return
    this.newest = undefined
    this.applied = newest.last
    forwarding.applied(newest, { term: termIn(newest, newest.last), index: newest.last })
    feed?.applied(newest, ledger.agreed)
    const { due } = machine
    if (due === undefined) return
    const next = this.nextChange.after(ledger.now, newest.due !== undefined, () => due(ledger.agreed))
    this.options.queryTime.setDue(next)
    forwarding.setDue(next)
  }

  read(query: unknown, applied: Index): Effect.Effect<unknown> {
    return this.readAtOnce(query, applied, this.options.queryTime.now)
  }

  get snapshot(): Effect.Effect<Taken> {
    return Effect.map(SessionTableSnapshot.take(this.options.machine, this.options.ledger), ({ head, state }) => ({
      bytes: head.length === 0 ? state : Stream.concat(Stream.succeed(head), state),
      emptySize: head.length
    }))
  }

  restore<E>(snapshot: Stream.Stream<Uint8Array, E>): Effect.Effect<void, E> {
    return SessionTableSnapshot.restore(this.options.machine, this.options.ledger, snapshot)
  }

  restored(position: LogPosition): string | undefined {
    const { clock, feed, forwarding, ledger, machine, queryTime } = this.options
    this.applied = position.index
    queryTime.advance()
    queryTime.setDue(machine.due?.(ledger.agreed) ?? Number.POSITIVE_INFINITY)
    forwarding.restored(position.index, clock.now())
    feed?.restored(position, ledger.agreed)
    // The term in which this node may lead begins with an entry of its own, and `announce` then asks what is due.
    return this.lackedAbility()
  }

  distrust(): void {
    this.options.ledger.isAhead = true
  }

  /** Adds the ledger to the state: it decides which later commands count. */
  private keepWith(keep: () => KeptState | undefined): KeptState | undefined {
    const { ledger } = this.options
    const state = ledger.isAhead ? undefined : keep()
    if (state === undefined) return undefined
    const saved = ledger.save()
    return {
      form: state.form,
      *bytes() {
        yield* SessionTableSnapshot.pieces(saved)
        yield* state.bytes()
      }
    }
  }

  /** If this release cannot apply the last command, leaves out that command and the entries from there on. */
  private upToObstacle(piece: Piece): Piece {
    const { commands, first, replies } = piece
    const newest = replies[replies.length - 1]
    if (!(newest instanceof CommandUnsupported)) return piece
    // The ledger has already read entries that the state machine has not applied. A snapshot would store the two
    // together although they do not match, so `isAhead` prevents snapshots.
    this.options.ledger.isAhead = true
    const place = replies.length - 1
    return {
      ...piece,
      last: (place < commands.length ? commands.indexOf(place) : first) - 1,
      commands: commands.slice(0, place),
      replies: replies.slice(0, place),
      obstacle: newest.detail
    }
  }

  /**
   * Handles a later time of the cluster, which an entry has brought. If the state machine has changes due by then, it
   * makes them before it applies the commands of this piece.
   */
  private passTime(now: number, readAt: number): AppliedEntries["due"] {
    const { forwarding, ledger: { agreed }, machine, queryTime } = this.options
    queryTime.advance()
    forwarding.timeAdvanced(now, readAt)
    if ((machine.due?.(agreed) ?? Number.POSITIVE_INFINITY) > now) return undefined
    return { now, parts: machine.wake?.(now, agreed) ?? undefined }
  }

  /** Tells whether the cluster has agreed on an ability that this release lacks. */
  private lackedAbility(): string | undefined {
    const { ledger, machine: { abilities = [] } } = this.options
    const lacked = ledger.agreed.filter((each) => !abilities.includes(each) && !abilities.includes(`-${each}`))
    if (lacked.length === 0) return undefined
    ledger.isAhead = true
    return `all members can do ${lacked.join(", ")}, and this release cannot`
  }
}
