/** The unmeasured load before a measurement. Nodes run for weeks, and V8 needs thousands of calls to optimize. */
import type { Load } from "./nodes/Load.ts"
import { spread } from "./Statistics.ts"

/** Compares the rates of the last two windows. Both values are in seconds. */
export interface Steadiness {
  readonly window: number
  /** The longest time by which a rising rate extends the warm-up. */
  readonly limit: number
}

/** A warm-up runs for at least `calls` calls and `seconds` seconds, and then until its rate is `steady`. */
export interface Length {
  readonly calls?: number
  readonly seconds?: number
  readonly steady?: Steadiness
}

/** The measured length of a burst, in milliseconds. */
const burstLength = 400

/** A load generator adds a quarter to each burst. */
const burstsIn = (seconds: number): number => Math.ceil(1000 * seconds / (1.25 * burstLength))

/** A rate is steady if it has risen by at most this many percent. */
const maxRise = 2

const isSteady = (rates: ReadonlyArray<number>, window: number): boolean =>
  rates.length >= 2 * window
  && spread(rates.slice(-window)).median <= spread(rates.slice(-2 * window, -window)).median * (1 + maxRise / 100)

/** Runs bursts of the given milliseconds. Returns false if the rate was still rising at the limit. */
export const run = async (
  { calls = 0, seconds = 0, steady }: Length,
  burst: (milliseconds: number) => Promise<Pick<Load, "all" | "operations" | "seconds">>
): Promise<boolean> => {
  const rates: Array<number> = []
  const next = async (): Promise<number> => {
    const load = await burst(burstLength)
    rates.push(load.operations / load.seconds)
    return load.all
  }
  const end = performance.now() + 1000 * seconds
  for (let done = 0; done < calls || performance.now() < end;) done += await next()
  if (steady === undefined) return true
  for (let left = burstsIn(steady.limit); !isSteady(rates, burstsIn(steady.window)); left--) {
    if (left === 0) return false
    await next()
  }
  return true
}

export const describe = ({ calls, seconds, steady }: Length): string => {
  const least = calls === undefined ? `for ${seconds} s` : `for ${calls.toLocaleString("en-US")} calls`
  return steady === undefined
    ? least
    : `${least} and then for up to ${steady.limit} s, until the median rate of ${steady.window} s is at most `
      + `${maxRise}% above that of the ${steady.window} s before`
}

/** The warm-up of one caller. V8 optimizes by the number of calls, so a slower machine needs more time. */
export const ofOneCaller = (isQuick: boolean): Length =>
  isQuick ? { seconds: 2, steady: { window: 1, limit: 2 } } : { calls: 30_000, steady: { window: 10, limit: 60 } }
