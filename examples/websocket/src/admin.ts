/** Operates the cluster over WebSocket, through the node at `APP_NODE`. */
import * as Backup from "@effect-raft/storage/Backup"
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import * as NodeServices from "@effect/platform-node/NodeServices"
import { Console, Effect } from "effect"
import * as Environment from "effect-raft/Environment"
import * as Operator from "effect-raft/Operator"
import { Argument, Command } from "effect/cli"
import * as WebSocketTransport from "./WebSocketTransport.ts"

/** Returns the leader, or the node at `APP_NODE` while there is no leader. */
const connect = Effect.gen(function*() {
  const address = yield* Environment.setting("APP_NODE", Environment.text)
  const secret = yield* Environment.setting("APP_SECRET", Environment.secret)
  const transport = WebSocketTransport.layer({ secret })
  const operator = yield* Effect.provide(Operator.connect({ members: [{ address }] }), transport)
  const { id, leader = id } = yield* operator.node(address).status
  return operator.node(leader)
})

const status = Command.make(
  "status",
  {},
  Effect.fnUntraced(function*() {
    const { commit, leader = "none", members } = yield* (yield* connect).status
    yield* Console.log(`leader: ${leader}, commit index: ${commit}`)
    for (const { address, id, role } of members) yield* Console.log(`${id} ${address} ${role}`)
  })
)

const add = Command.make(
  "add",
  { id: Argument.String("id"), address: Argument.String("address") },
  Effect.fnUntraced(function*(member) {
    yield* (yield* connect).changeMembership({ _tag: "AddVoter", member })
    yield* Console.log(`added ${member.id}`)
  })
)

const backup = Command.make(
  "backup",
  { file: Argument.String("file") },
  Effect.fnUntraced(function*({ file }) {
    const node = yield* connect
    yield* node.snapshot
    const { description } = yield* Backup.save(yield* Backup.receive(yield* node.readSnapshot), file)
    yield* Console.log(`saved the state of ${description.node} at index ${description.index} in ${file}`)
  })
)

Command.make("admin").pipe(
  Command.withSubcommands([status, add, backup]),
  Command.run({ version: "0.0.0" }),
  Effect.scoped,
  Effect.provide(NodeServices.layer),
  NodeRuntime.runMain
)
