/** Formats numbers and units for display. */
const whole = new Intl.NumberFormat("en", { maximumFractionDigits: 0 })

const short = new Intl.NumberFormat("en", { maximumSignificantDigits: 2 })

export const count = (value: number): string => whole.format(value)

/** A number with its singular or plural noun. */
export const counted = (value: number, one: string, many = `${one}s`): string =>
  `${count(value)} ${value === 1 ? one : many}`

/** A duration with two significant digits: 0.35 ms, 2.1 ms, 48 ms, 1.3 s. */
export const duration = (millis: number): string =>
  millis < 995 ? `${short.format(millis)} ms` : `${short.format(millis / 1000)} s`

/** Writes per second, with decimals for rates below 10. */
export const rate = (perSecond: number): string => perSecond < 9.95 ? short.format(perSecond) : count(perSecond)

const clock = new Intl.DateTimeFormat("en-GB", { hour: "2-digit", minute: "2-digit", second: "2-digit" })

export const time = (at: number): string => clock.format(at)
