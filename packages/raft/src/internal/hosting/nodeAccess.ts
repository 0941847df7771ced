/** What typed services and the clients outside of the cluster need of a node beside the service `Raft`. */
import type * as Effect from "effect/Effect"
import type { Notes } from "../../Transport.ts"
import type { Alarm } from "../driver/health/alarms.ts"
import type { HistoryEvent } from "../observability/history/eventHistory.ts"
import type { LeaderChange } from "../observability/history/leaderHistory.ts"
import * as Attachment from "../primitives/attachment.ts"
import type { Host, RequestServer } from "../remote/server/clientServer.ts"
import type { Propose } from "../service/localClient.ts"
import type { Node as Watched } from "../service/watch/watchScheduler.ts"

/** What a node gives to its typed services and to the server of its clients. */
export interface NodeAccess extends Omit<Host, "clock" | "feed" | "watches" | "deadlines"> {
  readonly notes: Notes
  readonly read: Watched["read"]
  /** How many bytes one note can have. */
  readonly maxNoteBytes: number
  /** For commands that were encoded by the schemas of a service. Also tells the place of the command in the log. */
  readonly propose: Propose
}

/** Users hold a node only as the service `Raft`, so its access is attached to that. */
export const access = Attachment.make<NodeAccess>("NodeAccess")

/** What a node keeps for its operators. */
export interface Records {
  readonly leaders: Effect.Effect<ReadonlyArray<LeaderChange>>
  readonly history: Effect.Effect<ReadonlyArray<HistoryEvent>>
  readonly clearAlarms: (kind: string | undefined) => Effect.Effect<ReadonlyArray<Alarm>>
}

/** Attached as well, so that programs may still make a service `Raft` of their own for tests. */
export const records = Attachment.make<Records>("Records")

/** What answers the clients of a node. */
export const server = Attachment.make<RequestServer>("RequestServer")
