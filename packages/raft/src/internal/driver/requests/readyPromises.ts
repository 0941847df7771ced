/**
 * The promises of `Raft.ready`. The probe does not wait for a part's slow work, so later stale reads must.
 *
 * Suppose that an `UPDATE` takes a minute. A script calls `Raft.ready` and then expects a stale query to see the new
 * rows. A health check calls it every ten seconds, and must not make all stale queries wait for that minute. A promise
 * therefore ends with the fiber that called `Raft.ready`, which for a health check is that of its timeout or request.
 */
import * as Context from "effect/Context"
import type { Fiber } from "effect/Fiber"
import type { Index } from "../../../engine/data/LogPosition.ts"

type Caller = Fiber<unknown, unknown>

/** The fiber that has called `Raft.ready`. The probe's reads may run in other fibers, which end sooner. */
export const ReadyCaller = Context.Reference<Caller | undefined>("effect-raft/ReadyCaller", {
  defaultValue: () => undefined
})

/** A caller's latest promise, in a list that is sorted by `index`. */
interface Link {
  readonly caller: Caller
  readonly index: Index
  readonly unobserve: () => void
  older: Link | undefined
  newer: Link | undefined
}

/** Holds one promise for each running fiber that has called `Raft.ready`. Each operation takes constant time. */
export class ReadyPromises {
  readonly #links = new Map<Caller, Link>()
  #newest: Link | undefined

  /** The last entry that a running fiber has been promised, or 0. */
  get index(): Index {
    // A fiber's earlier observers run first, so the parent of a timeout's fiber resumes before `#end` is called.
    while (this.#newest?.caller.pollUnsafe() !== undefined) this.#end(this.#newest.caller)
    return this.#newest?.index ?? 0
  }

  /** Promises the entries up to `readIndex` to `caller`, which must be running. */
  add(caller: Caller, readIndex: Index): void {
    // Probes may finish out of order. A higher index keeps the list sorted, and its entry is also committed by now.
    const index = Math.max(readIndex, this.index)
    this.#end(caller)
    const unobserve = caller.addObserver(() => this.#unlink(caller))
    const link: Link = { caller, index, unobserve, older: this.#newest, newer: undefined }
    if (this.#newest !== undefined) this.#newest.newer = link
    this.#newest = link
    this.#links.set(caller, link)
  }

  #end(caller: Caller): void {
    this.#links.get(caller)?.unobserve()
    this.#unlink(caller)
  }

  #unlink(caller: Caller): void {
    const link = this.#links.get(caller)
    if (link === undefined) return
    this.#links.delete(caller)
    if (link.older !== undefined) link.older.newer = link.newer
    if (link.newer !== undefined) link.newer.older = link.older
    else this.#newest = link.older
  }
}
