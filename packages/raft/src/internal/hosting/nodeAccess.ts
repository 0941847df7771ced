/** Internal node APIs that typed services and the client server need in addition to the public `Raft` service. */
import type * as Effect from "effect/Effect"
import type { Notes } from "../../Transport.ts"
import type { Alarm } from "../driver/health/alarms.ts"
import type { HistoryEvent } from "../observability/history/eventHistory.ts"
import type { LeaderChange } from "../observability/history/leaderHistory.ts"
import * as Attachment from "../primitives/attachment.ts"
import type { Host, RequestServer } from "../remote/server/clientServer.ts"
import type { Propose } from "../service/localClient.ts"
import type { Node as Watched } from "../service/watch/watchScheduler.ts"

/** The node internals exposed to typed services and the client server. */
export interface NodeAccess extends Omit<Host, "clock" | "feed" | "watches" | "deadlines"> {
  readonly notes: Notes
  readonly read: Watched["read"]
  /** The maximum size of a side-channel message, in bytes. */
  readonly maxNoteBytes: number
  /** Proposes a command that a service's schemas encoded. Also reports the command's log position. */
  readonly propose: Propose
}

/** Attached to the `Raft` service, which is the only reference to a node that users hold. */
export const access = Attachment.make<NodeAccess>("NodeAccess")

/** A node's alarms and histories, for operators. */
export interface Records {
  readonly leaders: Effect.Effect<ReadonlyArray<LeaderChange>>
  readonly history: Effect.Effect<ReadonlyArray<HistoryEvent>>
  readonly clearAlarms: (kind: string | undefined) => Effect.Effect<ReadonlyArray<Alarm>>
}

/** Also an attachment, so that test doubles of the `Raft` service need not implement it. */
export const records = Attachment.make<Records>("Records")

/** The server that handles a node's remote clients. */
export const server = Attachment.make<RequestServer>("RequestServer")
