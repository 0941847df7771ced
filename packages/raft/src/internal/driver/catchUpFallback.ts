/**
 * Lets a member catch up although its leader cannot read what that member needs.
 *
 * The leader's live state is intact, so it sends a snapshot in place of unreadable entries. If it cannot take that
 * snapshot, or its reads keep failing, it transfers leadership. Each failure pauses the reads, with backoff.
 */
import * as Effect from "effect/Effect"
import type { Index, NodeId } from "../../engine/data/LogPosition.ts"
import * as Progress from "../../engine/data/Progress.ts"
import { isLeader, type State } from "../../engine/data/State.ts"
import { successorOf } from "../../engine/rules/election/Successor.ts"
import { Backoff } from "../../shared/Backoff.ts"
import type { EngineClock } from "../clocks/engineClock.ts"
import type { Inbox } from "./inbox.ts"
import { areStored } from "./logReads.ts"

export interface Options {
  readonly clock: Pick<EngineClock, "now">
  readonly current: { readonly state: State }
  readonly inbox: Pick<Inbox, "unreadable">
  readonly takeSnapshot: Effect.Effect<void>
  readonly transfer: (to: NodeId, why: string) => Effect.Effect<unknown, Error>
}

const backoffLimits = { first: 500, longest: 4000 }

/** After this many failures in one term, the leader no longer relies on snapshots alone. */
const maxFailures = 4

/** The minimum time between transfers, in milliseconds. The next leader may fail too, and transfer leadership back. */
const transferInterval = 30_000

export class CatchUpFallback {
  readonly #options: Options
  readonly #backoff = new Backoff(backoffLimits)
  #failures = { term: 0, count: 0 }
  #pausedUntil = Number.NEGATIVE_INFINITY
  #transferredAt = Number.NEGATIVE_INFINITY

  constructor(options: Options) {
    this.#options = options
  }

  /** The milliseconds until unreadable data may be read again. */
  get pause(): number {
    return Math.max(0, this.#pausedUntil - this.#options.clock.now())
  }

  /** Handles a failure to read the entries `from` to `to` for `member`, and waits until the pause ends. */
  readonly onUnreadableEntries = Effect.fnUntraced({ self: this }, function*(member: NodeId, from: Index, to: Index) {
    const { current, inbox, takeSnapshot } = this.#options
    if (!isLeader(current.state) || !areStored(current.state, from, to)) return
    const isCovered = () => from <= current.state.snapshot.index
    if (!isCovered() && from <= current.state.handed) yield* takeSnapshot
    if (isCovered()) inbox.unreadable(member, from)
    else yield* this.#transfer(member)
    yield* this.onFailure(member)
    yield* Effect.sleep(this.pause)
  })

  /** Counts a failure to read entries or the snapshot for `member`, and starts a pause. */
  readonly onFailure = Effect.fnUntraced({ self: this }, function*(member: NodeId) {
    const { clock, current: { state: { term } } } = this.#options
    this.#failures = { term, count: term === this.#failures.term ? this.#failures.count + 1 : 1 }
    if (this.#failures.count >= maxFailures) yield* this.#transfer(member)
    this.#pausedUntil = clock.now() + this.#backoff.failed(clock.now())
  })

  #transfer(member: NodeId): Effect.Effect<void> {
    const { clock, current: { state }, transfer } = this.#options
    if (!isLeader(state) || clock.now() < this.#transferredAt + transferInterval) return Effect.void
    const successor = successorOf(state)
    const matchOf = (id: NodeId) => Progress.find(state.role.progress, id)?.match ?? 0
    // A transfer pauses commands, and would never finish if its target needs the same data.
    if (successor === undefined || matchOf(successor) <= matchOf(member)) return Effect.void
    this.#transferredAt = clock.now()
    return transfer(successor, `${state.id} cannot read the data that ${member} needs`).pipe(
      Effect.asVoid,
      Effect.catch(({ message }) => Effect.logWarning(`could not transfer leadership to ${successor}: ${message}`))
    )
  }
}
