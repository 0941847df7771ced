/**
 * The ten capabilities of normalization, and the losses that each rejects. A node requests them together, but the logs
 * of releases up to 0.13.0 may enable only some of them, or disable them again.
 *
 * **Frozen.** Those releases apply an entry without the checks that its log has not enabled, and a replay must accept
 * the same commands.
 */
import { level6Capability, sharedRowsCapability } from "../../capabilities/serviceCapabilities.ts"
import { isTooDeep } from "../../schema/values/depthLimit.ts"
import { capability, type Findings, type Loss } from "./stateRule.ts"

/** The losses that each capability rejects. */
const rejected: Readonly<Record<string, ReadonlyArray<Loss>>> = {
  [capability]: [],
  "effect-raft/exact-fields": ["data"],
  "effect-raft/stable-states": [],
  "effect-raft/union-fields": ["unionField"],
  "effect-raft/encoded-tags": ["unionField", "encodedTag"],
  "effect-raft/exact-types": ["type"],
  "effect-raft/exact-keys": [],
  "effect-raft/numeric-keys": ["numericKey"],
  "effect-raft/exact-values": ["bigIntTag", "depth"],
  "effect-raft/declared-data": []
}

export const capabilities: ReadonlyArray<string> = Object.keys(rejected)

/** Creates empty findings for the capabilities that the cluster has enabled. */
export const findingsFor = (agreed: ReadonlyArray<string>): Findings => {
  const enabled = capabilities.flatMap((name) => agreed.includes(name) ? rejected[name] ?? [] : [])
  return {
    invalid: undefined,
    sharesRows: agreed.includes(sharedRowsCapability),
    comparesProperties: !agreed.includes(level6Capability),
    tolerated: Object.values(rejected).flat().filter((loss) => !enabled.includes(loss)),
    isTooDeep: enabled.includes("type") ? undefined : (value) => isTooDeep(value, true, true)
  }
}
