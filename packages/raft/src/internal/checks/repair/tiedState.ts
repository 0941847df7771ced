/**
 * Sets a tied state aside before another member's snapshot replaces it, because it may be the only correct state.
 *
 * An install discards the node's log and snapshot, so the node accepts no chunk until the state is stored. A failure
 * only logs an error: the quorum may need this node.
 *
 * After a restart, that state exists only as log entries, and a leader that sends a snapshot reports no commit index.
 * A tied node therefore stores its commit position, and replays its log up to there first.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type { Input } from "../../../engine/data/Input.ts"
import * as Log from "../../../engine/data/Log.ts"
import { epochOf, type Index } from "../../../engine/data/LogPosition.ts"
import type { State } from "../../../engine/data/State.ts"
import { learnCommit } from "../../../engine/rules/replication/Commit.ts"
import type { NamedFiles } from "../../../Storage.ts"
import type { OperatorStore } from "../../alarms/operatorStore.ts"
import type { ApplyTarget } from "../../machine/applyTarget.ts"
import { messageOf } from "../../reporting/defects.ts"

export interface Options {
  readonly current: { readonly state: Pick<State, "commit" | "log" | "term"> }
  readonly machine: Pick<ApplyTarget, "salvage">
  readonly storage: { readonly files?: NamedFiles }
  readonly others: { readonly record?: Pick<OperatorStore, "read" | "write" | "writeLater"> }
  /** See `Disputes.toSetAside`. */
  readonly tied: () => ReadonlyArray<string>
  /** Whether a state machine has reported its own state as damaged. */
  readonly isDamaged: (machine: string) => boolean
  readonly lastApplied: () => Index
  /** Wakes the applier, which then calls `next`. */
  readonly wake: () => void
}

/** How many files the node retains. */
const maxFiles = 2

/** The longest delay of a snapshot transfer, in milliseconds. */
const maxDelay = 60_000

const isPosition = Schema.is(Schema.Struct({ index: Schema.Natural, term: Schema.Natural }))
const isNameList = Schema.is(Schema.Array(Schema.String))

const logFailure = (cause: Cause.Cause<unknown>) =>
  Effect.logError(
    `a snapshot replaces this node's tied state, which could not be set aside: ${messageOf(Cause.squash(cause))}`
  )

export class TiedState {
  private readonly options: Options
  /** The state machines that set their state aside themselves. */
  private readonly claimed = new Set<string>()
  /** The applied index at the last attempt. */
  private savedAt: Index | undefined
  /** The last commit index that this process has stored; undefined outside a tie. */
  private tracked: Index | undefined
  /** When the waiting transfer started; undefined if none waits. */
  private waitingSince: number | undefined

  constructor(options: Options) {
    this.options = options
  }

  /** Implements `RepairControl.claimTiedState`. */
  claim(machine: string): () => boolean {
    this.claimed.add(machine)
    return () => this.options.tied().includes(machine)
  }

  private get unsaved(): ReadonlyArray<string> {
    const { isDamaged, lastApplied, tied } = this.options
    return this.savedAt === lastApplied() ? [] : tied().filter((id) => !this.claimed.has(id) && !isDamaged(id))
  }

  /** Must be called before each engine step. Stores the commit position, or restores it for a waiting transfer. */
  trackCommit(state: State): State {
    const { commit, log } = state
    const { options: { others: { record }, tied }, tracked } = this
    this.tracked = tied().length === 0 ? undefined : commit
    if (this.tracked === undefined) return state
    if (commit !== tracked && commit > this.storedCommit) {
      record?.[tracked === undefined ? "write" : "writeLater"]({
        tiedCommit: { index: commit, term: Log.termAt(log, commit) }
      })
    }
    // The node may have been elected since the chunk arrived, and a leader commits only through a quorum.
    const awaitsReplay = this.waitingSince !== undefined && state.role._tag === "Follower"
    return awaitsReplay ? learnCommit(state, this.storedCommit, log.last) : state
  }

  /** 0 if the log lacks the stored position, or if a disaster recovery may have dropped it. */
  private get storedCommit(): Index {
    const { current: { state: { log, term } }, others: { record } } = this.options
    const stored = record?.read("tiedCommit")
    return isPosition(stored) && Log.termAt(log, stored.index) === stored.term && epochOf(stored.term) === epochOf(term)
      ? stored.index
      : 0
  }

  /** Must be called with the received messages, before the engine handles them. Changes the array. */
  delayChunks(inputs: Array<Input>): void {
    if (this.options.tied().length > 0) inputs.forEach((input, i) => inputs[i] = this.delayChunk(input))
  }

  /**
   * Removes the payload from a snapshot chunk that must wait. The engine treats the chunk as lost, but still follows
   * the leader. An empty snapshot would be installed even without a payload, so its chunk gets a nonzero length.
   */
  private delayChunk(input: Input): Input {
    if (input._tag !== "Receive" || input.message._tag !== "InstallSnapshot") return input
    const { message, now } = input
    const { commit, term } = this.options.current.state
    if (message.term < term || message.snapshot.index <= commit || this.unsaved.length === 0) return input
    this.waitingSince ??= now
    if (now - this.waitingSince >= maxDelay) return input
    this.options.wake()
    return { ...input, batch: undefined, message: message.snapshot.size === 0 ? { ...message, length: 1 } : message }
  }

  /** The applier's task once it has nothing left to apply. */
  next(isBlocked: boolean): Effect.Effect<void> | undefined {
    if (this.waitingSince === undefined) return undefined
    return isBlocked || this.options.lastApplied() >= this.storedCommit ? this.save : undefined
  }

  /** Stores the tied states, if there are any. The state machine must be idle. */
  readonly save: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    const machines = this.unsaved
    const index = this.options.lastApplied()
    if (machines.length > 0) {
      if (index > 0) yield* Effect.catchCause(this.write(machines, index), logFailure)
      this.savedAt = index
    }
    this.waitingSince = undefined
  })

  private readonly write = Effect.fnUntraced({ self: this }, function*(machines: ReadonlyArray<string>, index: Index) {
    const { current: { state: { log } }, machine, others: { record }, storage: { files } } = this.options
    if (files === undefined) return yield* Effect.die(new Error("the storage does not implement `files`"))
    const term = Log.termAt(log, index)
    // `Backup` reads the log position from the name.
    const name = `tied-${index}-${typeof term === "number" ? term : log.boundary.term}`
    const { bytes, release = Effect.void } = yield* machine.salvage(machines)
    yield* Effect.ensuring(files.write(name, bytes), release)
    const stored = record?.read("tiedFiles")
    const names = [...new Set([...isNameList(stored) ? stored : [], name])]
    for (const old of names.slice(0, -maxFiles)) {
      yield* Effect.catch(
        files.remove(old),
        ({ message }) => Effect.logWarning(`could not delete ${old}.state: ${message}`)
      )
    }
    record?.write({ tiedFiles: names.slice(-maxFiles) })
    yield* Effect.logWarning(
      `no majority agrees on the state, so this node has stored its own as ${name}.state before a snapshot replaces ` +
        `it. \`effect-raft backup\` converts that file to a backup. The node keeps the newest ${maxFiles} such files`
    )
  })
}
