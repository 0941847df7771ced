/**
 * Records when the local runner last acquired or renewed each shard lock.
 *
 * No other runner can acquire a lock before it expires, so ownership can be confirmed locally until then. This saves
 * requests and keeps the runner working while the cluster has no leader.
 */
import { elapsedBetween, type ElapsedTime } from "../elapsedTime.ts"

export class ShardLeases {
  private readonly since = new Map<string, ElapsedTime>()
  /** The number of calls to `remove`. */
  private removals = 0
  /** The value of `removals` after each shard's last removal. The key null stands for all shards. */
  private readonly removedIn = new Map<string | null, number>()

  /**
   * Starts a request for locks. The returned function records that the request, sent at time `at`, was granted the
   * locks in `held`. It skips locks that were removed in the meantime, because another runner may now hold them.
   */
  begin(runner: string, requested: ReadonlyArray<string>): (held: ReadonlyArray<string>, at: ElapsedTime) => void {
    const { removals } = this
    const isRemoved = (shard: string | null) => (this.removedIn.get(shard) ?? 0) > removals
    return (held, at) => {
      for (const shard of requested) this.since.delete(keyOf(runner, shard))
      for (const shard of held) if (!isRemoved(shard) && !isRemoved(null)) this.since.set(keyOf(runner, shard), at)
    }
  }

  /** Removes the lock of one shard, or of all shards if `shard` is null. */
  remove(runner: string, shard: string | null): void {
    this.removedIn.set(shard, ++this.removals)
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

const keyOf = (runner: string, shard: string): string => `${runner} ${shard}`
