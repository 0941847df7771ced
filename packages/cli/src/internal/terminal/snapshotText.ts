/** The wording of a snapshot transfer. */
import * as FormatUnits from "./formatUnits.ts"

export const withheld = "needs a snapshot, which the leader withholds because the leader's state may have diverged"

export const progress = ({ size, stored }: { readonly size: number; readonly stored: number }): string =>
  `received ${FormatUnits.bytes(stored)} of a ${FormatUnits.bytes(size)} snapshot`
