/**
 * The leader's side of one field of leases: it answers renewals, and proposes expiries.
 *
 * It does both only after a read index has confirmed its term. Any later leader is thus elected after the holder has
 * sent its renewal, and grants a full period from then. One read index serves all the batches that had arrived.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Latch from "effect/Latch"
import { isLeader } from "../../engine/data/State.ts"
import * as Monotonic from "../../shared/Monotonic.ts"
import type { HostedLeases, LeaseNode } from "../service/definition/leaseHost.ts"
import { type CurrentState, StateRead } from "../service/definition/localQueries.ts"
import { Lessor, type Totals } from "./lessor.ts"
import type { Renew, Send } from "./messages.ts"
import { batchInterval, makePace } from "./pace.ts"
import { maxWaiting } from "./relay.ts"
import { type Expiry, leasesIn } from "./rows.ts"

/** The time between two confirmations while no renewal arrives and no lease is overdue, in milliseconds. */
const idleInterval = 250

/** The maximum number of renewals that wait for a confirmation. Members repeat a batch that finds no room. */
const maxReceived = 2 * maxWaiting

export class LeaderLoop {
  readonly totals: Totals = { renewals: 0, expiries: 0, restarts: 0 }
  /** The number of leases in this node's state. */
  count = 0
  private readonly node: LeaseNode
  private readonly leases: HostedLeases
  private readonly send: Send
  /** Defined while this node leads. */
  private lessor: Lessor | undefined
  /** By batch, so that a repeat takes no room. */
  private readonly received = new Map<string, readonly [from: string, Renew]>()
  private receivedCount = 0
  private readonly hasReceived = Latch.makeUnsafe()

  constructor(node: LeaseNode, leases: HostedLeases, send: Send) {
    this.node = node
    this.leases = leases
    this.send = send
  }

  get overdue(): number {
    return this.lessor?.overdueCount ?? 0
  }

  receive(message: Renew, from: string): void {
    const { batch, keys } = message
    if (this.term === undefined || this.received.has(batch) || this.receivedCount + keys.length > maxReceived) return
    this.received.set(batch, [from, message])
    this.receivedCount += keys.length
    this.hasReceived.openUnsafe()
  }

  readonly run: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    const { feed } = this.node
    const pace = makePace()
    while (feed.stopped === undefined) {
      const { version } = feed
      const hasWork = yield* Effect.orElseSucceed(this.round(), () => this.term !== undefined)
      if (this.lessor?.term !== this.term) this.lessor = undefined
      this.updateAlarm()
      // Only an entry can bring a grant, and a new leader applies one too.
      const next = hasWork ? Effect.sleep(idleInterval - batchInterval) : feed.changed(version)
      const pause = Effect.delay(this.overdue > 0 ? Effect.void : next, batchInterval)
      yield* Effect.raceFirst(this.hasReceived.await, pause)
      if (this.received.size > 0) yield* pace
    }
  })

  /** Undefined unless this node leads. */
  private get term(): number | undefined {
    const state = this.node.state()
    return isLeader(state) ? state.term : undefined
  }

  /** Returns whether this node leads and has leases. */
  private readonly round = Effect.fnUntraced({ self: this }, function*(this: LeaderLoop) {
    const { term } = this
    const batches = this.takeReceived()
    if (term === undefined || (batches.length === 0 && (this.lessor?.size ?? 0) === 0)) {
      const rows = yield* this.readRows("stale")
      if (term === undefined) return false
      // Without leases, there is nothing to decide. The first grant of the term then counts as no restart.
      if (rows.size === 0) {
        this.lessorOf(term).confirm(rows, yield* Monotonic.now)
        return false
      }
    }
    const rows = yield* this.readRows("linearizable")
    const now = yield* Monotonic.now
    // A follower's read succeeds too.
    if (this.term !== term) return true
    const lessor = this.lessorOf(term)
    lessor.confirm(rows, now)
    for (const [from, { batch, keys, name, tokens }] of batches) {
      const verdicts = keys.map((key, index) => lessor.renew(key, tokens[index]))
      const exceptions = verdicts.flatMap((verdict, index) => verdict === "Renewed" ? [] : [[index, verdict] as const])
      this.send(from, { _tag: "Verdicts", name, batch, exceptions })
    }
    for (const expiry of lessor.sweep()) yield* Effect.forkChild(this.propose(lessor, expiry))
    return rows.size > 0
  })

  /** Each term starts with full periods. */
  private lessorOf(term: number): Lessor {
    return this.lessor = this.lessor?.term === term ? this.lessor : new Lessor(term, this.totals)
  }

  private takeReceived() {
    const batches = [...this.received.values()]
    this.received.clear()
    this.receivedCount = 0
    this.hasReceived.closeUnsafe()
    return batches
  }

  private readRows(consistency: "linearizable" | "stale") {
    const { field, service } = this.leases
    return Effect.map(this.node.read(new StateRead({ id: service }), { consistency }), (found) => {
      // The cast is safe: it is the result of a `StateRead`.
      const { rows } = leasesIn(Object((found as CurrentState).value), field)
      this.count = rows.size
      return rows
    })
  }

  private propose(lessor: Lessor, expiry: Expiry): Effect.Effect<void> {
    return Effect.flatMap(Effect.exit(this.leases.expire(expiry)), (exit) => {
      const hasThrown = Exit.hasDies(exit)
      const isFirst = lessor.failingCount === 0
      if (Exit.isSuccess(exit) && exit.value !== null) this.totals.expiries++
      lessor.settle(expiry, hasThrown)
      return Exit.isFailure(exit) && hasThrown && isFirst
        ? Effect.logError(`the lease ${expiry.key} of ${this.leases.name} cannot expire`, Cause.squash(exit.cause))
        : Effect.void
    })
  }

  /** The alarm quotes no key, because it is shown to readers who may not read the state. */
  private updateAlarm(): void {
    const { alarms } = this.node
    const { field, name } = this.leases
    const count = this.lessor?.failingCount ?? 0
    if (count === 0) return alarms.has("deadline", name) ? alarms.resolve("deadline", name) : undefined
    alarms.raise(
      "deadline",
      name,
      `${count} of the leases in ${name} cannot expire, because \`onOutcome.${field}\` fails. ` +
        "The leader's log has the error. Correct the data or revoke the lease with a command, or deploy a fix with " +
        "a higher `version` in `Leases.schema` and with `previousOutcome`"
    )
  }
}
