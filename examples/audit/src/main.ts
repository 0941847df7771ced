/** Appends its arguments to the audit log as one record: `node src/main.ts ann logs in`. */
import { RaftNode } from "@effect-raft/node"
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Console, Effect, Layer } from "effect"
import { Raft } from "effect-raft"
import { AuditLog } from "./AuditLog.ts"
import * as AuditNode from "./AuditNode.ts"

const production = AuditNode.layer.pipe(
  Layer.provide([RaftNode.layerFiles, RaftNode.layerTcp()]),
  Layer.provide(RaftNode.layerSettings({ directory: ".data" }))
)

AuditLog.use((log) => log.append(process.argv.slice(2).join(" "))).pipe(
  Effect.flatMap((number) => Console.log(`appended record ${number}`)),
  Effect.provide(production),
  NodeRuntime.runMain({ teardown: Raft.teardown })
)
