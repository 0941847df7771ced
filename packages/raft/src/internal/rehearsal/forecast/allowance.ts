/**
 * Bounds one kind of work that may cost as much as the state is large, and that a long log would repeat for each entry.
 * Each key gets a few runs in any case. All further runs share a tenth of the time.
 */

const share = 0.1

/** Lets a small rehearsal do all of the work. */
const burstMillis = 250

export class Allowance {
  readonly #now: () => number
  readonly #start: number
  readonly #owed: number
  readonly #runs = new Map<string, number>()
  #spentMillis = 0

  /** `now` returns monotonic milliseconds. `owed` is the number of runs that each key gets. */
  constructor(now: () => number, owed: number) {
    this.#now = now
    this.#start = now()
    this.#owed = owed
  }

  /** Returns undefined instead of running `work` if the time is used up. */
  run<A>(key: string, work: (isOwed: boolean) => A): A | undefined {
    const runs = this.#runs.get(key) ?? 0
    const start = this.#now()
    if (runs >= this.#owed && this.#spentMillis > burstMillis + share * (start - this.#start)) return undefined
    this.#runs.set(key, runs + 1)
    const result = work(runs < this.#owed)
    this.#spentMillis += this.#now() - start
    return result
  }
}
