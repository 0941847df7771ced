/** Finds that a simulated program will never end, although the processes beside it go on. */
import type { Machine, Owner } from "./scheduler.ts"

/** How long a program waits for others, in milliseconds. */
const patience = 3_600_000

/** In how many looks the time may be the same. */
const longestMoment = 100

export class StallDetector {
  private readonly machine: Machine
  private readonly main: Owner
  private moment = { time: -1, looks: 0 }
  /** Since when the program waits, and how many timers had been set when it had done so for long. */
  private waiting: { readonly since: number; readonly timers: number } | undefined

  constructor(machine: Machine, main: Owner) {
    this.machine = machine
    this.main = main
  }

  /** Says what is wrong; undefined if the program may go on. Call it now and then. */
  look(): string | undefined {
    const { now } = this.machine.time
    this.moment = { time: now, looks: this.moment.time === now ? this.moment.looks + 1 : 0 }
    if (this.moment.looks > longestMoment) return "the program runs without a pause, so no time can pass"
    return this.isWaitingForEver() ? "the program has waited for hours for something that never comes" : undefined
  }

  /** Nothing has woken the program in a long time, and every timer that was set meanwhile has ended, too. */
  private isWaitingForEver(): boolean {
    const { machine: { time }, main } = this
    const since = main.ranAt ?? 0
    if (time.now - since < patience || time.countOf(main) > 0) return false
    if (this.waiting?.since !== since) this.waiting = { since, timers: time.count }
    return !time.hasEarlier(this.waiting.timers, ({ owner }) => owner.status === "running")
  }
}
