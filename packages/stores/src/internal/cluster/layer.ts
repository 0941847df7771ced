/** Effect's `MessageStorage` and `RunnerStorage` over the mailboxes of a node or a client. */
import { MessageStorage } from "effect/cluster/MessageStorage"
import { RunnerStorage } from "effect/cluster/RunnerStorage"
import * as Snowflake from "effect/cluster/Snowflake"
import * as Layer from "effect/Layer"
import { expirationOf, millisOf } from "../durations.ts"
import type { Options } from "../options.ts"
import * as Messages from "./messages/messageStorage.ts"
import { LocalRunner } from "./runners/localRunner.ts"
import * as Runners from "./runners/runnerStorage.ts"
import type { Mailboxes } from "./service/mailboxesService.ts"

/** An election must fit in, or runners would lose their shards whenever a leader dies. In milliseconds. */
const shortestExpiration = 6000

/** `isOutside` tells whether this process is no member of the cluster. */
export const layer = (
  { lockExpiration = "35 seconds", maxRequests = 200_000, workflowRetention = "30 days" }: Options,
  isOutside: boolean
): Layer.Layer<MessageStorage | RunnerStorage, never, Mailboxes> => {
  const millis = expirationOf("lockExpiration", lockExpiration, shortestExpiration)
  if (!(maxRequests >= 0)) throw new RangeError(`maxRequests is ${maxRequests}, and must be 0 or more`)
  const messages = Messages.make({ maxRequests, workflowRetention: millisOf(workflowRetention), isOutside })
  return Layer.merge(Layer.effect(MessageStorage, messages), Layer.effect(RunnerStorage, Runners.make)).pipe(
    Layer.provide([LocalRunner.layer(millis, !isOutside), Snowflake.layerGenerator])
  )
}
