/**
 * Runs the state machine: applies committed entries in order, takes snapshots when they are due, and answers reads in
 * between.
 *
 * It runs beside the loop, so that a slow state machine delays its own answers only. The engine bounds how many entries
 * wait here: it dispatches more only after it has heard that earlier ones are applied.
 *
 * A snapshot to restore goes before all waiting entries: it contains them, and the log may no longer hold them. A
 * snapshot to take begins right after its entry. The next entries wait only until the state machine has returned the
 * stream of its state, and not until the stream is written.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Latch from "effect/Latch"
import type { WriteId } from "../../engine/data/Durability.ts"
import type { Index } from "../../engine/data/LogPosition.ts"
import { reachable } from "../../engine/data/membership/Membership.ts"
import type { RestoreSnapshot } from "../../engine/data/Output.ts"
import * as Entries from "../../Entries.ts"
import { Busy, Fatal } from "../../RaftError.ts"
import { CommandFailed } from "../../StateMachine.ts"
import type { Storage, StorageError } from "../../Storage.ts"
import * as Eager from "../primitives/eager.ts"
import { SerialTasks } from "../primitives/serialTasks.ts"
import type { Applied, ApplyTarget } from "./applyTarget.ts"
import type { EngineClock } from "./engineClock.ts"
import type { Alarms } from "./health/alarms.ts"
import { DivergenceCheck, type Options as Others } from "./health/divergenceCheck.ts"
import { StateMachineLog } from "./health/stateMachineLog.ts"
import type { LogCache } from "./logCache.ts"
import * as Readiness from "./requests/readiness.ts"
import type { Ready } from "./requests/reads.ts"
import type { SaveAndRestore } from "./snapshots/saveAndRestore.ts"

export interface Options {
  readonly machine: ApplyTarget
  readonly snapshots: SaveAndRestore
  readonly storage: Storage["Service"]
  readonly tail: LogCache
  readonly clock: EngineClock
  readonly alarms: Pick<Alarms, "commandThrew" | "has" | "raise">
  /** The other nodes, to compare their states with that of this one. */
  readonly others: Pick<Others, "id" | "leadsTo" | "membership" | "notes">
  /**
   * Work that takes this long, in milliseconds, can cost this node its leadership: it sends no heartbeats meanwhile.
   */
  readonly electionTimeout: number
  /** When the loop has made its last turn. */
  readonly turnedAt: () => number
  /** The last entry in the log when the node started. Some of the entries up to it were applied before the restart. */
  readonly lastAtStart: Index
  readonly onApplied: (index: Index) => void
}

/** The most bytes of entries that are applied at once, or read from the disk. */
const mostBytes = 1024 * 1024

/** After this many milliseconds of work, the applier lets other code of the process run. */
const longestTurn = 5

/** A piece of the log should take this many milliseconds. */
const longestPiece = longestTurn / 2

const distrusted = new Busy({ retryAfter: 1000, reason: "the state of this node is not that of the others" })

const broken = (cause: unknown) => new Fatal({ reason: "StateMachine", cause })

export class Applier {
  private readonly options: Options
  private readonly lane = new SerialTasks<Fatal | StorageError>({ next: () => this.next() })
  private hasWork = false
  /** The last entry that may be applied, and the last one that has been. */
  private handed: Index = 0
  private done: Index = 0
  private persisted: WriteId = 0
  private restoring: RestoreSnapshot | undefined
  /** The entries after which a snapshot is due, in ascending order. */
  private takings: Array<Index> = []
  private questions: Array<Ready> = []
  /** Whether queries were answered since the last other task. Callers may ask again as soon as they have an answer. */
  private hasAnswered = false
  private readonly log: StateMachineLog
  private readonly sameState: DivergenceCheck
  /** How many bytes of entries to apply at once. `pace` adapts it, so that a piece takes about `longestPiece`. */
  private pieceBytes = 1
  /** How many milliseconds the pieces have taken since the applier last let others run. */
  private worked = 0
  /** Entries from the disk, of which the last ones are not applied yet. */
  private fromDisk: Entries.Entries | undefined
  /** A majority has another state than this node. */
  private isDistrusted = false
  /** Open while the state machine waits for another release of the program. */
  readonly blocked = Latch.makeUnsafe()
  constructor(options: Options) {
    this.options = options
    const { alarms, clock, lastAtStart, machine, others, turnedAt } = options
    this.log = new StateMachineLog({
      clock,
      turnedAt,
      isAlone: () => reachable(others.membership()).length === 1,
      alarms,
      slow: options.electionTimeout,
      nameOf: machine.nameOf,
      timeInFunctions: machine.timeInFunctions
    })
    const events = { onAsked: this.lane.start, onOutvoted: this.distrust }
    this.sameState = new DivergenceCheck({ ...others, ...events, clock, alarms, lastAtStart, keep: machine.keep })
  }

  /** Allows the applier to apply all entries up to `index`. */
  handOver(index: Index): void {
    this.handed = index
    this.hasWork = true
  }

  /** Requests a snapshot of the state right after `index`, the last entry that may be applied. */
  takeSnapshot(index: Index): void {
    this.takings.push(index)
    this.hasWork = true
  }

  /**
   * Requests that a snapshot replaces the state. Entries from before it that wait here are dropped: it contains them.
   */
  restore(output: RestoreSnapshot): void {
    this.restoring = output
    this.takings = []
    this.hasWork = true
  }

  /** Records that all writes up to `write` are durable. A snapshot that waited for one of them is now restored. */
  release(write: WriteId): void {
    this.persisted = write
    if (this.restoring !== undefined) this.lane.start()
  }

  /** Adds queries, which are answered once their index is applied. */
  read(ready: Ready): void {
    this.questions.push(ready)
    this.hasWork = true
  }

  get applied(): Index {
    return this.done
  }

  /** Why the last snapshot could not be taken; undefined if it could. */
  get snapshotFailure(): string | undefined {
    return this.options.snapshots.failure()
  }

  /** What an operator should know of the state machine, in sentences. */
  get warnings(): ReadonlyArray<string> {
    const failure = this.snapshotFailure
    const isStarting = this.done < Math.min(this.handed, this.options.lastAtStart)
    const starting = isStarting ? [`this node still applies its log, and has come to entry ${this.done}`] : []
    const warnings = [...starting, ...this.log.warnings]
    return failure === undefined ? warnings : [...warnings, `no snapshot can be taken, so the log grows: ${failure}`]
  }

  /** Whether the state machine has held up the node since then, which the log tells. */
  readonly hasHeldUp = (since: number): boolean => this.log.heldUpAt >= since

  get run(): Effect.Effect<never, Fatal | StorageError> {
    const both = Effect.raceFirst(this.lane.run, this.sameState.run)
    return Effect.catchDefect(both, (defect) => Effect.fail(broken(defect)))
  }

  /** Starts to work, if there is something new to do. */
  start(): void {
    if (!this.hasWork) return
    this.hasWork = false
    this.lane.start()
  }

  /** Returns the next task, or undefined when there is none. */
  private next(): Effect.Effect<void, Fatal | StorageError> | undefined {
    const lines = this.log.flush()
    if (lines !== undefined) return lines
    const isAsked = this.questions.some(this.isReady)
    const other = isAsked && !this.hasAnswered ? undefined : this.nextOther()
    this.hasAnswered = isAsked && other === undefined
    return this.hasAnswered ? this.answerReady() : other
  }

  private readonly isReady = ({ index }: Ready): boolean => index <= this.done || this.isDistrusted

  /** Returns the next task that is no query. */
  private nextOther(): Effect.Effect<void, Fatal | StorageError> | undefined {
    const { blocked, restoring } = this
    if (restoring !== undefined) return this.persisted >= restoring.after ? this.become(restoring) : undefined
    const stop = this.takings[0]
    if (stop !== undefined && stop <= this.done) {
      this.takings.shift()
      return Effect.map(
        this.options.snapshots.take(stop),
        (elapsed) => this.log.held(elapsed, `the state machine's snapshot at entry ${stop}`)
      )
    }
    if (blocked.isOpen()) return undefined
    this.sameState.reached(this.done)
    const to = Math.min(this.handed, stop ?? this.handed, this.sameState.stop)
    return this.done < to ? this.applyPiece(to) : undefined
  }

  /** Applies the next piece of the log. Callers hear of it afterwards, so that they find its effects in the state. */
  private applyPiece(to: Index): Effect.Effect<void, Fatal | StorageError> {
    const entries = this.options.tail.read(this.done + 1, to, this.pieceBytes)
    if (entries !== undefined) {
      this.fromDisk = undefined
      return this.apply(entries)
    }
    const { fromDisk } = this
    return fromDisk !== undefined && Entries.last(fromDisk) > this.done
      ? this.apply(this.nextOf(fromDisk))
      : Effect.flatMap(this.readPiece(to), (read) => {
        this.fromDisk = read
        return read === undefined ? Effect.void : this.apply(this.nextOf(read))
      })
  }

  /** Returns the next entries to apply, out of those that were read from the disk. */
  private nextOf(read: Entries.Entries): Entries.Entries {
    return Entries.within(Entries.slice(read, this.done + 1, Entries.last(read)), this.pieceBytes)
  }

  /**
   * A defect here comes from the state machine, and stops the node: its state may now differ from that of the others.
   */
  private apply(entries: Entries.Entries): Effect.Effect<void> {
    const waiting = this.options.snapshots.keepPace(this.done, entries.bytes.length)
    if (waiting !== undefined) return waiting
    return Eager.flatMap(this.options.machine.apply(entries), (applied) => {
      const hasWorked = applied.commands.length > 0
      const elapsed = hasWorked ? this.log.watch(applied.begin, () => applied.commands.toArray()) : 0
      this.finish(applied)
      return hasWorked ? this.pace(entries.bytes.length, elapsed) : Effect.void
    })
  }

  /**
   * Adapts the size of the next piece to how long this one took. Lets others have their turn once the pieces since the
   * last time have taken long together.
   */
  private pace(size: number, elapsed: number): Effect.Effect<void> {
    if (elapsed <= longestPiece) {
      const next = size * Math.min(2, longestPiece / Math.max(elapsed, 1))
      this.pieceBytes = Math.min(mostBytes, Math.max(this.pieceBytes, next))
    } else this.pieceBytes = Math.floor(size * longestPiece / elapsed)
    this.worked += elapsed
    if (this.worked <= longestPiece) return Effect.void
    this.worked = 0
    return Effect.yieldNow
  }

  private finish({ commands, last, obstacle, replies }: Applied): void {
    if (replies.length !== commands.length) throw new Error(`${commands.length} commands had ${replies.length} replies`)
    const { machine, onApplied } = this.options
    if (last > this.done) {
      this.done = last
      onApplied(last)
      replies.forEach((reply, place) => {
        if (reply instanceof CommandFailed) this.log.failure(commands.indexOf(place), reply)
      })
      machine.announce()
    }
    if (obstacle !== undefined) this.block(`apply entry ${last + 1}`, obstacle)
  }

  /** Applies nothing more, until a snapshot helps or the node is started with another release of the program. */
  private block(task: string, detail: string): void {
    this.blocked.openUnsafe()
    this.log.wait(task, detail)
  }

  /** The state is not that of the cluster. So it must answer no query, and come into no snapshot. */
  private readonly distrust = (what: string): void => {
    if (this.isDistrusted) return
    this.isDistrusted = true
    this.options.machine.distrust()
    this.block(`go on after entry ${this.done}`, what)
    this.lane.start()
  }

  /** Reads entries from the disk. Returns undefined when a snapshot has replaced them in the meantime. */
  private readPiece(to: Index): Effect.Effect<Entries.Entries | undefined, StorageError> {
    const { storage, tail } = this.options
    return Effect.catch(
      storage.read(this.done + 1, Math.min(to, tail.start - 1), mostBytes),
      (error) => this.restoring === undefined ? Effect.fail(error) : Effect.succeed(undefined)
    )
  }

  /** Restores the snapshot. If a newer one arrives in the meantime, that one is restored next. */
  private readonly become = Effect.fnUntraced({ self: this }, function*(output: RestoreSnapshot) {
    const { machine, onApplied, snapshots } = this.options
    const isDone = yield* snapshots.restore(output.snapshot, () => this.restoring === output)
    if (this.restoring !== output || isDone === false) return
    if (isDone !== true) {
      this.restoring = undefined
      return this.block(`restore the snapshot at entry ${output.snapshot.index}`, isDone.detail)
    }
    this.restoring = undefined
    this.fromDisk = undefined
    this.blocked.closeUnsafe()
    this.isDistrusted = false
    this.done = output.snapshot.index
    this.log.restored()
    onApplied(this.done)
    const obstacle = machine.restored(output.snapshot)
    if (obstacle !== undefined) this.block(`apply entry ${this.done + 1}`, obstacle)
  })

  /** Answers the queries whose index is applied. A query that throws fails its own caller alone: it changes nothing. */
  private readonly answerReady = Effect.fnUntraced({ self: this }, function*() {
    const { clock, machine } = this.options
    const ready = this.questions.filter(this.isReady)
    this.questions = this.questions.filter((each) => !this.isReady(each))
    let turn = clock.now()
    let begin = turn
    for (const { questions, reads, validUntil } of ready) {
      if (this.isDistrusted) {
        for (const question of questions) reads.complete(question, Exit.fail(distrusted))
        continue
      }
      for (const question of questions) {
        if (question.answer === undefined) continue
        const answer = Readiness.answer(machine, question.query, this.done)
        const exit = Eager.isOver(answer) ? answer : yield* Effect.exit(answer)
        const now = begin + this.log.watch(begin, () => [question.query])
        // After the read and not before: the node may have slept between the two.
        if (now >= validUntil) reads.again(question)
        else reads.complete(question, Exit.isFailure(exit) ? Exit.die(Cause.squash(exit.cause)) : exit)
        begin = now
        if (now - turn <= longestTurn) continue
        yield* Effect.yieldNow
        turn = clock.now()
        begin = turn
      }
    }
  })
}
