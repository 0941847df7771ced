/** Detects content of an initial state that a union drops; see `losslessCodec.ts`. */
import { findLostContent, mayLoseContent } from "../codec/ambiguousUnions.ts"
import type { HostedService } from "../multiService.ts"
import { isExhaustion } from "../resourceErrors.ts"
import { restored, stabilize } from "./stabilize.ts"

/** Describes a field of a service's initial state that a union drops when normalization starts. */
export const findInitialLoss = ({ described, initial, snapshots }: HostedService): string | undefined => {
  const { codecs, id, state: { ast } } = described
  if (!mayLoseContent(ast)) return undefined
  try {
    const lost = findLostContent(ast, initial, stabilize(codecs, snapshots, initial))
      ?? findLostContent(ast, initial, restored(snapshots, initial))
    return lost === undefined ? undefined : `the initial state of ${id} ${lost}`
  } catch (error) {
    if (isExhaustion(error)) throw error
    // The state cannot be encoded, which the node logs at startup.
    return undefined
  }
}
