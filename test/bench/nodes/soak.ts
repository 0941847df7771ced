/**
 * A node that writes at a steady rate while it is the leader, with small WAL segments and frequent snapshots.
 *
 *     node soak.ts <id> <directory> <port,port,port> <writes per second>
 *
 * The leader prints the number of acknowledged writes as a JSON line every second.
 */
import { FileStorage } from "@effect-raft/storage"
import { TcpTransport } from "@effect-raft/transport"
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Console, Effect, Layer } from "effect"
import { RaftConfig } from "effect-raft"
import { commandOf, Counter } from "./Counter.ts"
import * as Member from "./member.ts"

const [nodeArgs, [rate = ""]] = Member.parseArguments()
const clients = 10

const program = Effect.gen(function*() {
  const command = commandOf(yield* Counter, 1024)
  let acknowledged = 0
  const client = command.pipe(
    Effect.andThen(Effect.sync(() => void acknowledged++)),
    Effect.andThen(Effect.sleep(1000 * clients / Number(rate))),
    Effect.forever
  )
  const report = Effect.suspend(() => {
    const line = JSON.stringify({ acknowledged })
    acknowledged = 0
    return Console.log(line)
  })
  const working = Effect.all([
    ...Array.from({ length: clients }, () => client),
    Effect.forever(Effect.delay(report, 1000))
  ], {
    concurrency: "unbounded",
    discard: true
  })
  // After any error, resumes when this node is the leader again.
  return yield* Effect.forever(Effect.ignore(Effect.andThen(Member.untilLeader, working)))
})

const limits = RaftConfig.layer({ snapshotEntries: 5000, entriesKept: 1000 })
const { listen, members } = Member.addresses(nodeArgs)

// `RaftNode` has no option for the size of a segment.
const node = Counter.layer({ id: nodeArgs.id, cluster: Member.cluster, bootstrap: { members } }).pipe(
  Layer.provide(FileStorage.layer({ directory: nodeArgs.directory, segmentBytes: 1024 * 1024 })),
  Layer.provide(TcpTransport.layer({ listen }))
)

NodeRuntime.runMain(Effect.provide(program, Layer.provide(node, limits)))
