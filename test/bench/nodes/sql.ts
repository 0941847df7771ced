/**
 * A node with a SQL database. The leader has callers in its process, which work on order.
 *
 *     node sql.ts <id> <directory> <port,port,port>
 */
import * as Sql from "@effect-raft/sql"
import { FileStorage } from "@effect-raft/storage"
import { TcpTransport } from "@effect-raft/transport"
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Effect, Layer } from "effect"
import { join } from "node:path"
import * as Member from "./member.ts"
import * as Work from "./sqlWork.ts"

const [place] = Member.place()
const { listen, members } = Member.addresses(place)

const node = Sql.layer({
  id: place.id,
  cluster: Member.cluster,
  bootstrap: { members },
  file: join(place.directory, "app.db")
}).pipe(
  Layer.provide(FileStorage.layer({ directory: join(place.directory, "raft") })),
  Layer.provide(TcpTransport.layer({ listen }))
)

const program = Effect.andThen(Member.leads, Work.serve)

NodeRuntime.runMain(Effect.provide(program, node))
