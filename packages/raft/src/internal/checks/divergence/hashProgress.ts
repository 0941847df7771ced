/**
 * Tracks which members are hashing. A hash can take minutes, so a member that works on one sends notices. The other
 * members then need no estimate of the time: they wait until the hash arrives or the notices end.
 */
import * as Effect from "effect/Effect"
import type { Index, NodeId } from "../../../engine/data/LogPosition.ts"
import type { EngineClock } from "../../clocks/engineClock.ts"
import { silenceTimeout } from "../../machine/stateHolders.ts"

/** In milliseconds. A small state is hashed before its first notice is due. */
const noticeInterval = 100

export class HashProgress {
  private readonly clock: Pick<EngineClock, "now">
  private readonly notices = new Map<NodeId, { readonly after: Index; readonly until: number }>()
  /** Until when each member's answer to a ping counts. A member that still replays its log has nothing to hash yet. */
  private readonly pongs = new Map<NodeId, number>()
  /** The index of the hash that this node is working on. */
  own: Index | undefined
  /** A member waits for a hash at or after this index. */
  private awaitedFrom: Index | undefined

  constructor(clock: Pick<EngineClock, "now">) {
    this.clock = clock
  }

  /** The other members that are hashing. */
  get members(): ReadonlyArray<NodeId> {
    const now = this.clock.now()
    for (const [id, { until }] of this.notices) if (until <= now) this.notices.delete(id)
    return [...this.notices.keys()]
  }

  /** Whether a member waits for this node's hash, so that the node must work at full speed. */
  readonly isAwaited = (): boolean => this.awaitedFrom !== undefined

  onUrgent(after: Index): void {
    this.awaitedFrom = Math.max(after, this.awaitedFrom ?? 0)
  }

  onNotice(from: NodeId, after: Index): void {
    this.notices.set(from, { after, until: this.clock.now() + silenceTimeout })
  }

  onPong(from: NodeId): void {
    this.pongs.set(from, this.clock.now() + silenceTimeout)
  }

  isApplying(id: NodeId): boolean {
    return this.clock.now() < (this.pongs.get(id) ?? Number.NEGATIVE_INFINITY)
  }

  onReport(from: NodeId, after: Index): void {
    if (this.notices.get(from)?.after === after) this.notices.delete(from)
  }

  /** Runs this node's hash at index `after`, and calls `sendNotice` until it is done. */
  during<A>(after: Index, hashing: Effect.Effect<A>, sendNotice: () => void): Effect.Effect<A> {
    return Effect.gen({ self: this }, function*() {
      this.own = after
      const result = yield* Effect.raceFirst(
        hashing,
        Effect.forever(Effect.delay(Effect.sync(sendNotice), noticeInterval))
      )
      this.own = undefined
      if (after >= (this.awaitedFrom ?? 0)) this.awaitedFrom = undefined
      return result
    })
  }
}
