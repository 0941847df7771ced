/**
 * Tells those who watch a node that its state may have changed.
 *
 * It stores nothing for a watcher. Each one remembers the version that it has seen, and waits for another version when
 * it wants more.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { LogPosition } from "../../../engine/data/LogPosition.ts"
import type { Fatal } from "../../../RaftError.ts"
import { type AppliedEntries, RecentChanges } from "./changeBuffer.ts"

export class ChangeNotifier {
  readonly recent = new RecentChanges()
  agreed: ReadonlyArray<string> = []
  private count = 0
  private reason: Fatal | undefined
  private readonly waiting = new Set<() => void>()

  /** A number that grows with each change. */
  get version(): number {
    return this.count
  }

  /** Why the node has stopped; undefined while it runs. */
  get stopped(): Fatal | undefined {
    return this.reason
  }

  stop(reason: Fatal): void {
    this.reason = reason
    this.tell()
  }

  /** `agreed` names what all members can do; see `StateMachine.abilities`. */
  applied(entries: AppliedEntries, agreed: ReadonlyArray<string>): void {
    this.agreed = agreed
    this.recent.add(entries)
    this.tell()
  }

  /** A snapshot has replaced the state; its last entry has this position. */
  restored(position: LogPosition, agreed: ReadonlyArray<string>): void {
    this.agreed = agreed
    this.recent.restored(position)
    this.tell()
  }

  private tell(): void {
    this.count++
    // Quicker: to clear a set makes a new one.
    if (this.waiting.size === 0) return
    const waiting = [...this.waiting]
    this.waiting.clear()
    for (const resume of waiting) resume()
  }

  /** Waits until the version is another one than `seen`. */
  changed(seen: number): Effect.Effect<void> {
    return Effect.callback((resume) => {
      if (this.count !== seen) return resume(Effect.void)
      const listener = () => resume(Effect.void)
      this.waiting.add(listener)
      return Effect.sync(() => this.waiting.delete(listener))
    })
  }

  /** Waits until the cluster has agreed on an ability. */
  untilAgreed(ability: string): Effect.Effect<void, Fatal> {
    return Effect.suspend(() => {
      const { count } = this
      if (this.agreed.includes(ability)) return Effect.void
      if (this.reason !== undefined) return Effect.fail(this.reason)
      return Effect.andThen(this.changed(count), this.untilAgreed(ability))
    })
  }
}

/** The feed that a node is to use. Nodes without a typed service have none. */
export const Current = Context.Reference<ChangeNotifier | undefined>("effect-raft/Feed", {
  defaultValue: () => undefined
})
