/** Operates the cluster over WebSocket, through the node at `APP_NODE`. */
import * as Backup from "@effect-raft/storage/Backup"
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import * as NodeServices from "@effect/platform-node/NodeServices"
import { Console, Effect } from "effect"
import * as Environment from "effect-raft/Environment"
import * as Operator from "effect-raft/Operator"
import { Argument, Command, Flag } from "effect/cli"
import * as WebSocketTransport from "./WebSocketTransport.ts"

/**
 * Returns the leader, or the node at `APP_NODE` while there is no leader. `moved` has the addresses, by member ID, that
 * the cluster has not stored yet.
 */
const connect = Effect.fnUntraced(function*(moved: Readonly<Record<string, string>> = {}) {
  const address = yield* Environment.setting("APP_NODE", Environment.text)
  const secret = yield* Environment.setting("APP_SECRET", Environment.secret)
  const transport = WebSocketTransport.layer({ secret })
  const members = [{ address }, ...Object.entries(moved).map(([id, address]) => ({ id, address }))]
  const operator = yield* Effect.provide(Operator.connect({ members }), transport)
  const { id, leader = id } = yield* operator.node(address).status
  return operator.node(leader)
})

const status = Command.make(
  "status",
  {},
  Effect.fnUntraced(function*() {
    const { commit, leader = "none", members } = yield* (yield* connect()).status
    yield* Console.log(`leader: ${leader}, commit index: ${commit}`)
    for (const { address, id, role } of members) yield* Console.log(`${id} ${address} ${role}`)
  })
)

const add = Command.make(
  "add",
  { id: Argument.String("id"), address: Argument.String("address") },
  Effect.fnUntraced(function*(member) {
    yield* (yield* connect()).changeMembership({ _tag: "AddVoter", member })
    yield* Console.log(`added ${member.id}`)
  })
)

const move = Command.make(
  "move",
  { to: Flag.KeyValuePair("to") },
  Effect.fnUntraced(function*({ to }) {
    const leader = yield* connect(to)
    const { members, promoting, replacement, voters } = (yield* leader.summary).membership
    const unknown = Object.keys(to).find((id) => !members.some((member) => member.id === id))
    if (unknown !== undefined) return yield* Effect.fail(`${unknown} is not a member`)
    // The change below would cancel a replacement, and keep both the old and the new member.
    if (replacement !== undefined) return yield* Effect.fail("a member is being replaced. Try again afterwards")
    // `Replace` stores the members as given, so start from the current ones to keep their priorities and metadata.
    const moved = members.map((member) => ({ ...member, address: to[member.id] ?? member.address }))
    yield* leader.changeMembership({ _tag: "Replace", members: moved, voters: [...voters, ...promoting] })
    for (const { address, id } of moved) yield* Console.log(`${id} ${address}`)
  })
)

const backup = Command.make(
  "backup",
  { file: Argument.String("file") },
  Effect.fnUntraced(function*({ file }) {
    const node = yield* connect()
    yield* node.snapshot
    const { description } = yield* Backup.save(yield* Backup.receive(yield* node.readSnapshot), file)
    yield* Console.log(`saved the state of ${description.node} at index ${description.index} in ${file}`)
  })
)

Command.make("admin").pipe(
  Command.withSubcommands([status, add, move, backup]),
  Command.run({ version: "0.0.0" }),
  Effect.scoped,
  Effect.provide(NodeServices.layer),
  NodeRuntime.runMain
)
