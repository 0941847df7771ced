/**
 * Decides whether a node may raise data of an earlier feature level to the lowest level at which this version runs.
 *
 * That level seals the application's handlers, which fails commands that used to work and cannot be undone. A node with
 * such handlers therefore needs `featureLevel`. Any other node raises the level by itself.
 */
import type { State } from "../../engine/data/State.ts"
import { awaitsConsent, currentLevel, setMinimum, setTarget } from "../../engine/rules/cluster/Finalization.ts"
import type { Options as Config } from "../../RaftConfig.ts"
import { MembershipError } from "../../RaftError.ts"
import { sealedLevel } from "../capabilities/serviceCapabilities.ts"
import type { HostedMachine } from "../commands/services/hostedMachine.ts"

/** Gives the engine the levels that this node requires and requests. */
export const configure = (state: State, { typed }: HostedMachine, config: Config, minLevel: number): State => {
  const { featureLevel = 0 } = config
  const needsConsent = typed?.hasHandlers === true && featureLevel < sealedLevel
  return setTarget(setMinimum(state, minLevel, needsConsent), featureLevel)
}

/** Why the node may neither start on its data nor finalize its cluster. Undefined if it may. */
export const refusalOf = (state: State): MembershipError | undefined => {
  if (!awaitsConsent(state)) return undefined
  const detail = `the data of ${state.id} is at feature level ${currentLevel(state)}, and this version needs level `
    + `${sealedLevel}. That level seals the handlers of typed services for good: a command then fails if it changes its `
    + "state in place, stores an invalid value or uses randomness. To find such commands first, run the cluster on "
    + "effect-raft 0.13.0, and use its `effect-raft rehearse --before-finalize` and `effect-raft finalize`. To seal the "
    + `handlers now, start with RAFT_FEATURE_LEVEL=${sealedLevel}, or \`featureLevel: ${sealedLevel}\` in RaftConfig`
  return new MembershipError({ reason: "Invalid", detail })
}
