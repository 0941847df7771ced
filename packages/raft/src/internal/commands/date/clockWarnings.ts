/**
 * Reports the clocks that the cluster has outvoted: once in the log, and in `explain` for as long as they are wrong.
 */
import * as Duration from "effect/Duration"
import type { WrongClock } from "./dateMessages.ts"

const messageOf = ([id, error]: WrongClock): string => {
  const distance = Duration.format(Duration.seconds(Math.round(Math.abs(error) / 1000)))
  return `the clock of ${id} is ${distance} ${
    error > 0 ? "ahead of" : "behind"
  } the cluster's date, and is outvoted. ` +
    "Correct that clock, because a majority of wrong clocks would move the date"
}

export class ClockWarnings {
  private readonly warn: (message: string) => void
  private wrongClocks: ReadonlyArray<WrongClock> = []

  constructor(warn: (message: string) => void) {
    this.warn = warn
  }

  get all(): ReadonlyArray<string> {
    return this.wrongClocks.map(messageOf)
  }

  update(wrongClocks: ReadonlyArray<WrongClock>): void {
    const known = this.wrongClocks
    if (wrongClocks === known) return
    this.wrongClocks = wrongClocks
    for (const clock of wrongClocks) if (!known.some(([id]) => id === clock[0])) this.warn(messageOf(clock))
  }
}
