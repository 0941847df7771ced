/**
 * Records when the local runner last acquired or renewed each shard lock.
 *
 * No other runner can acquire a lock before it expires, so ownership can be confirmed locally until then. This saves
 * requests and keeps the runner working while the cluster has no leader.
 */
import { elapsedBetween, type ElapsedTime } from "../../elapsedTime.ts"

export class ShardLeases {
  private readonly since = new Map<string, ElapsedTime>()
  /** The number of calls to `remove`. */
  private removals = 0
  /** The value of `removals` after each shard's last removal. */
  private readonly removedIn = new Map<string, number>()

  /** Starts a request for locks. */
  begin(runner: string, requested: ReadonlyArray<string>) {
    const { removals } = this
    const isRemoved = (shard: string | null) => (this.removedIn.get(keyOf(runner, shard)) ?? 0) > removals
    /** Omits the locks that were removed since the request started, because another runner may now hold them. */
    const remaining = (shards: ReadonlyArray<string>) => shards.filter((shard) => !isRemoved(shard) && !isRemoved(null))
    /**
     * Records that the request, sent at time `at`, was granted the locks in `held`. Returns the granted locks that have
     * not been removed since.
     */
    const record = (held: ReadonlyArray<string>, at: ElapsedTime) => {
      const kept = remaining(held)
      for (const shard of requested) this.since.delete(keyOf(runner, shard))
      for (const shard of kept) this.since.set(keyOf(runner, shard), at)
      return kept
    }
    return { remaining, record }
  }

  /** Removes the lock of one shard, or of all shards if `shard` is null. */
  remove(runner: string, shard: string | null): void {
    this.removedIn.set(keyOf(runner, shard), ++this.removals)
    if (shard === null) this.since.clear()
    else this.since.delete(keyOf(runner, shard))
  }

  /** The number of locks that the runner holds, according to local state. */
  get size(): number {
    return this.since.size
  }

  /**
   * Whether the runner acquired or renewed the lock in the last `age` milliseconds. The age counts from when the runner
   * sent the request. Overestimating the lock's age costs an extra request; underestimating the age allows two owners.
   */
  has(runner: string, shard: string, now: ElapsedTime, age: number): boolean {
    const since = this.since.get(keyOf(runner, shard))
    return since !== undefined && elapsedBetween(since, now) < age
  }
}

/** Identifies a runner's lock, or all its locks if `shard` is null. */
export const keyOf = (runner: string, shard: string | null): string => `${runner} ${shard ?? "*"}`
