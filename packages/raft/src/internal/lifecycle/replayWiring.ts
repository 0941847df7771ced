/** Connects the replay check to a node. */
import * as Effect from "effect/Effect"
import type { Index } from "../../engine/data/LogPosition.ts"
import { typedId } from "../../shared/SnapshotSections.ts"
import { StateMachine } from "../../StateMachine.ts"
import { Storage } from "../../Storage.ts"
import { sole } from "../driver/health/machineHashes.ts"
import type { Current } from "../driver/loop.ts"
import { partSet } from "../driver/partSet.ts"
import { type Options, ReplayCheck } from "../driver/replay/replayCheck.ts"
import { keepingEntries } from "../driver/snapshots/keptEntries.ts"
import { typedMachine } from "../driver/typedMachine.ts"
import { mayFollowOlderVersion } from "../observability/history/eventHistory.ts"

/** The delay before a failed compaction is retried, in milliseconds. */
const retryDelay = 1000

const compactAll = Effect.fnUntraced(function*(current: Current, takeSnapshot: Effect.Effect<void>, index: Index) {
  yield* takeSnapshot
  while (current.state.log.boundary.index < index || current.state.snapshotting?.write !== undefined) {
    yield* Effect.delay(takeSnapshot, retryDelay)
  }
}, (effect, current) => keepingEntries(current, 0, effect))

/** Returns undefined if the node runs no command handlers of the application. */
export const make = Effect.fnUntraced(function*(
  context: Pick<Options, "alarms" | "config" | "record" | "termAtStart" | "version"> & { readonly current: Current },
  takeSnapshot: Effect.Effect<void>,
  applier: Options["applier"]
) {
  const [{ current, record }, machine] = [context, yield* StateMachine]
  const typed = typedMachine.find(machine)
  if (typed === undefined || typed.trace.sources.size === 0) return undefined
  const check = new ReplayCheck({
    ...context,
    typed,
    applier,
    machine: partSet.find(machine)?.queues === undefined ? sole : typedId,
    files: (yield* Storage).files,
    followsOlderVersion: mayFollowOlderVersion(record, current.state.id),
    compact: (index) => compactAll(current, takeSnapshot, index)
  })
  return yield* Effect.as(check.prepare, check)
})
