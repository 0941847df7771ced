/** The audit log's node. The file is in the data directory, so `RAFT_DIRECTORY` moves it together with the Raft log. */
import { RaftNode } from "@effect-raft/node"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { join } from "node:path"
import * as AuditLog from "./AuditLog.ts"

export const layer = Layer.unwrap(
  Effect.map(RaftNode.directory, (directory) => RaftNode.serve([AuditLog.part(join(directory, "audit.log"))]))
)
