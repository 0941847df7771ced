/** Effect's `MessageStorage` and `RunnerStorage`, backed by the `Mailboxes` service of a node or client. */
import { MessageStorage } from "effect/cluster/MessageStorage"
import { RunnerStorage } from "effect/cluster/RunnerStorage"
import * as Snowflake from "effect/cluster/Snowflake"
import * as Layer from "effect/Layer"
import { expirationOf, retentionOf } from "../durations.ts"
import type { Options } from "../options.ts"
import * as Messages from "./messages/messageStorage.ts"
import { LocalRunner } from "./runners/localRunner.ts"
import * as Runners from "./runners/runnerStorage.ts"
import type { Mailboxes } from "./service/mailboxesService.ts"

/**
 * The minimum `lockExpiration`, in milliseconds. A lock must outlast an election, or runners would lose their shards on
 * every leader failure.
 */
const minLockExpiration = 6000

/** `isRemote` is true if this process is a remote client, not a Raft member. */
export const layer = (
  { lockExpiration = "35 seconds", maxRequests = 200_000, workflowRetention = "30 days" }: Options,
  isRemote: boolean
): Layer.Layer<MessageStorage | RunnerStorage, never, Mailboxes> => {
  const millis = expirationOf("lockExpiration", lockExpiration, minLockExpiration)
  if (!(maxRequests >= 0)) throw new RangeError(`maxRequests is ${maxRequests}, and must be 0 or more`)
  const retention = retentionOf("workflowRetention", workflowRetention)
  const messages = Messages.make({ maxRequests, workflowRetention: retention, isRemote })
  return Layer.merge(Layer.effect(MessageStorage, messages), Layer.effect(RunnerStorage, Runners.make)).pipe(
    Layer.provide([LocalRunner.layer(millis, !isRemote), Snowflake.layerGenerator])
  )
}
