/**
 * One reading of the voters' wall clocks. Votes share no readings, so a clock that was wrong a moment ago and one that
 * is wrong now form no majority.
 *
 * A clock is described by its lead: how far it is ahead of this node's monotonic clock, in milliseconds. Unlike a date,
 * a lead stays the same as time passes.
 */
import type { NodeId } from "../../../engine/data/LogPosition.ts"
import type { WrongClock } from "./dateMessages.ts"

/** The bounds of a lead. For one clock, they differ by the round trip of its reading. */
export interface Bounds {
  readonly low: number
  readonly high: number
}

/** Dates that differ by no more than this many milliseconds count as equal. */
export const tolerance = 50

/** A missing clock matters if it could move the date by more than this many milliseconds. */
const maxDisagreement = 1000

/** A clock that is further than this many milliseconds from the date is reported. */
const maxError = 5000

export const clamp = (lead: number, { high, low }: Bounds): number => Math.min(Math.max(lead, low), high)

export class ClockVote {
  readonly voters: ReadonlyArray<NodeId>
  /**
   * A majority of the clocks has reached `low`, and a majority has not passed `high`. With all clocks of an odd number
   * of voters, both are the median. Undefined until a majority has responded.
   */
  bounds: Bounds | undefined
  private readonly readings = new Map<NodeId, Bounds>()

  constructor(voters: ReadonlyArray<NodeId>) {
    this.voters = voters
  }

  add(id: NodeId, reading: Bounds): void {
    if (!this.voters.includes(id)) return
    const readings = [...this.readings.set(id, reading).values()]
    const rank = Math.floor(this.voters.length / 2)
    const low = readings.map((each) => each.low).sort((left, right) => right - left)[rank]
    const high = readings.map((each) => each.high).sort((left, right) => left - right)[rank]
    this.bounds = low === undefined || high === undefined ? undefined : { low, high }
  }

  /** Whether no missing clock matters. The first majority to respond may include a wrong clock. */
  get isDecisive(): boolean {
    const { bounds, readings, voters } = this
    return bounds !== undefined && (readings.size === voters.length || bounds.high - bounds.low <= maxDisagreement)
  }

  /** The clocks that are far from the date with this lead. A voter that has not responded keeps its `earlier` entry. */
  wrongClocks(lead: number, earlier: ReadonlyArray<WrongClock>): ReadonlyArray<WrongClock> {
    return this.voters.flatMap((id): ReadonlyArray<WrongClock> => {
      const reading = this.readings.get(id)
      if (reading === undefined) return earlier.filter(([other]) => other === id)
      const error = clamp(lead, reading) - lead
      return Math.abs(error) > maxError ? [[id, error]] : []
    })
  }
}
