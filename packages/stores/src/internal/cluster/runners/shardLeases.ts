/**
 * Since when the runner of this process has the lock of each shard.
 *
 * No other runner can get a lock before it expires. So for some time this process knows by itself that its runner has
 * it. It saves questions to the cluster, and goes on while the cluster has no leader.
 */
import { between, type ElapsedTime } from "../elapsedTime.ts"

export class ShardLeases {
  private readonly since = new Map<string, ElapsedTime>()

  /** The runner has asked for these locks at the time `at`, and has got those in `held`. */
  note(runner: string, asked: ReadonlyArray<string>, held: ReadonlyArray<string>, at: ElapsedTime): void {
    for (const shard of asked) this.since.delete(nameOf(runner, shard))
    for (const shard of held) this.since.set(nameOf(runner, shard), at)
  }

  /** The runner gives the lock of a shard back; with null those of all shards. */
  forget(runner: string, shard: string | null): void {
    if (shard === null) this.since.clear()
    else this.since.delete(nameOf(runner, shard))
  }

  /** How many locks the runner has, as far as this process knows. */
  get size(): number {
    return this.since.size
  }

  /**
   * Whether the runner has asked for the lock within the last `age` milliseconds, and got it. A lock that seems too old
   * costs a question, and one that seems too young two owners.
   */
  has(runner: string, shard: string, now: ElapsedTime, age: number): boolean {
    const since = this.since.get(nameOf(runner, shard))
    return since !== undefined && between(since, now) < age
  }
}

const nameOf = (runner: string, shard: string): string => `${runner} ${shard}`
