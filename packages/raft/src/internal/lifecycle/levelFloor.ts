/**
 * Decides whether a node may raise data of an earlier feature level to the lowest level at which this version runs.
 *
 * That level seals the application's handlers, which fails commands that used to work and cannot be undone. A node with
 * such handlers therefore needs `featureLevel`. Any other node raises the level by itself.
 */
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import type { State } from "../../engine/data/State.ts"
import { awaitsConsent, currentLevel, setMinimum, setTarget } from "../../engine/rules/cluster/Finalization.ts"
import type { Options as Config } from "../../RaftConfig.ts"
import { MembershipError } from "../../RaftError.ts"
import { sealedLevel } from "../capabilities/serviceCapabilities.ts"
import type { HostedMachine } from "../commands/services/hostedMachine.ts"
import type { NodeContext } from "./nodeContext.ts"

/** Gives the engine the levels that this node requires and requests. */
export const configure = (state: State, { typed }: HostedMachine, config: Config, minLevel: number): State => {
  const { featureLevel = 0 } = config
  const needsConsent = typed?.hasHandlers === true && featureLevel < sealedLevel
  return setTarget(setMinimum(state, minLevel, needsConsent), featureLevel)
}

const remedies =
  `Level ${sealedLevel} seals the handlers of typed services for good: a command then fails if it changes `
  + "its state in place, stores an invalid value or uses randomness. To find such commands first, run every member on "
  + "effect-raft 0.13.0, and use its `effect-raft rehearse --before-finalize` and `effect-raft finalize`. To seal the "
  + `handlers now, start with RAFT_FEATURE_LEVEL=${sealedLevel}, or \`featureLevel: ${sealedLevel}\` in RaftConfig`

const problemOf = (state: State): string =>
  `the data of ${state.id} is at feature level ${currentLevel(state)}, and this version needs level ${sealedLevel}`

/** Why the node may not start on its data. Undefined if it may. */
export const refuseStart = (state: State): MembershipError | undefined =>
  awaitsConsent(state)
    ? new MembershipError({ reason: "Invalid", detail: `${problemOf(state)}. ${remedies}` })
    : undefined

/** Why a leader that has joined its cluster with an empty log may not finalize it. Undefined if it may. */
export const refuseFinalize = (state: State): MembershipError | undefined => {
  if (!awaitsConsent(state)) return undefined
  const detail = `the leader ${state.id} runs a release that does not seal the handlers of typed services unasked. `
    + `Transfer leadership to a member on 0.13.0, or restart ${state.id} with RAFT_FEATURE_LEVEL=${sealedLevel}`
  return new MembershipError({ reason: "Invalid", detail })
}

/** A new member replays the earlier levels of a finalized cluster, so it first gets time to catch up. */
const catchUpTime = Duration.seconds(10)

/** Reports that a node which started empty has joined a cluster whose data it will refuse at its next start. */
export const reportJoin = ({ current }: NodeContext, changes: Stream.Stream<unknown>): Effect.Effect<void> =>
  changes.pipe(
    Stream.filter(() => current.state.commit > 0),
    Stream.runHead,
    Effect.andThen(Effect.suspend(() => awaitsConsent(current.state) ? Effect.sleep(catchUpTime) : Effect.void)),
    Effect.andThen(Effect.suspend(() =>
      awaitsConsent(current.state)
        ? Effect.logError(
          `${problemOf(current.state)}, so the node cannot restart until its data has that level. ${remedies}`
        )
        : Effect.void
    ))
  )
