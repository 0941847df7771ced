/** Captures this node's state at a requested index, hashes it, and reports the hashes. */
import * as Effect from "effect/Effect"
import type { Index } from "../../../engine/data/LogPosition.ts"
import { WorkMeter } from "../../clocks/timeBudget.ts"
import type { ComparedMachines } from "../../machine/partSet.ts"
import type { ReplayTrace } from "../../machine/replayTrace.ts"
import type { CheckContext, Options } from "./checkContext.ts"
import type { HashExchange } from "./hashExchange.ts"
import { hashState } from "./hashState.ts"

const never = Number.POSITIVE_INFINITY

interface Captured {
  readonly after: Index
  readonly states: ReturnType<ComparedMachines["keep"]>
  readonly meter: WorkMeter
  /** Gets the hash of each typed service while `states` are hashed. */
  readonly typed: ReplayTrace["latest"] | undefined
}

export class StateCapture {
  private readonly options: Options
  private readonly context: CheckContext
  private readonly exchange: HashExchange
  /** The last entry that this node has applied. */
  lastApplied: Index = 0
  /** The index at which this node must capture its state; 0 if no request is pending. */
  captureAt: Index = 0
  private captured: Captured | undefined
  /** Counts the calls of `dropHashes`. Each call invalidates any hash in progress. */
  private generation = 0
  /** The last index at which this node has started to hash its state. */
  lastHashed: Index = 0
  /** Whether a check has reached this node since it replayed its log. */
  isChecked = false

  constructor(context: CheckContext, exchange: HashExchange) {
    this.options = context.options
    this.context = context
    this.exchange = exchange
  }

  /** The index at which the applier must stop so that the state can be captured; infinity if there is none. */
  get stop(): Index {
    return this.captureAt > this.lastApplied ? this.captureAt : never
  }

  /** The indexes at which this node will hash its state, or last did. */
  get pinned(): ReadonlyArray<Index> {
    return [this.captureAt, this.captured?.after ?? 0, this.lastHashed]
  }

  /** Whether a captured state waits to be hashed. */
  get isPending(): boolean {
    return this.captured !== undefined
  }

  /** Handles a request for this node's hashes at index `after`. If a hash is missing, the capture is repeated. */
  handleRequest(after: Index): void {
    const hashes = this.context.hashes.get(after, this.options.id)
    if (hashes.length > 0) {
      this.exchange.reportHash({ after, hashes }, this.options.replay?.peers.evidence.ownServicesAt(after))
    }
    const hasAll = hashes.length > 0 && this.context.inUse.every((id) => hashes.some(([machine]) => machine === id))
    if (hasAll || after === this.context.progress.own) return
    if (after >= this.lastApplied && (this.stop === never || after < this.captureAt)) {
      this.captureAt = after
      this.options.onHashRequested()
    }
  }

  /** Captures the state if the applier has stopped at `captureAt`, the request that was pending during its batch. */
  captureIfDue(lastApplied: Index, captureAt: Index): void {
    const { clock, lastAtStart } = this.options
    if (captureAt === 0 || lastApplied < captureAt) return
    this.captureAt = 0
    this.isChecked ||= lastApplied >= lastAtStart
    const meter = new WorkMeter(clock)
    const states = lastApplied === captureAt ? meter.step(() => this.context.machines?.keep() ?? []) : []
    if (states.length === 0) return
    this.captured = { after: lastApplied, states, meter, typed: this.options.replay?.onCaptured(lastApplied) }
    this.context.wakeup.openUnsafe()
  }

  /** Returns the task that hashes and reports the captured state, if there is one. */
  takeTask(): Effect.Effect<void> | undefined {
    const { captured } = this
    this.captured = undefined
    return captured && this.hashStates(captured)
  }

  private readonly hashStates = Effect.fnUntraced({ self: this }, function*({ after, meter, states, typed }: Captured) {
    const { context: { progress }, generation } = this
    this.lastHashed = after
    const hashing = Effect.forEach(states, ([machine, state]) => hashState(machine, state, meter, progress.isAwaited))
    const results = yield* progress.during(after, hashing, () => this.exchange.send({ hashing: after }))
    if (generation !== this.generation) return
    const hashes = results.filter((each) => each !== undefined)
    const services = typed?.hashes && Object.entries(typed.hashes)
    // A report without hashes ends the wait of a member that expects one.
    this.exchange.reportHash({ after, hashes, took: Math.ceil(meter.millis) }, services)
    this.exchange.reportToReplay(this.options.id, after, hashes, { isUnverified: false, services })
  })

  dropHashes(): void {
    this.context.hashes.forget(this.options.id)
    this.generation++
    this.context.progress.own = undefined
    this.captured = undefined
  }
}
