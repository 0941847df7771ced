/** The replicated service that backs `RateLimiterStore`. It uses cluster time. */
import * as Replicated from "effect-raft/Replicated"
import * as HashMap from "effect/HashMap"
import * as Schema from "effect/Schema"
import * as Adaptive from "./adaptive.ts"
import { commands } from "./limitsApi.ts"
import { due, initial, LimitsState, sweep } from "./limitsState.ts"
import * as WindowAndBucket from "./windowAndBucket.ts"

/** The replicated service behind `RateLimiterStore`. */
export class Limits extends Replicated.Service<Limits>()("effect-raft/stores/Limits", {
  state: LimitsState,
  commands,
  queries: { Size: Replicated.query({ success: Schema.Int }) }
}) {
  static readonly layer = Limits.toLayer(
    initial,
    {
      TakeOfWindow: (state, request, _, now) => WindowAndBucket.takeFromWindow(state, request, now),
      TakeOfBucket: (state, request, _, now) => WindowAndBucket.takeFromBucket(state, request, now),
      TakeAdaptively: (state, request, _, now) => Adaptive.take(state, request, now),
      Refused: (state, request, _, now) => [Adaptive.onRejected(state, request, now), undefined],
      Size: ({ entries }) => HashMap.size(entries)
    },
    { due, onDue: sweep }
  )
}
