/** The contract of a part, for a database in a file. */
import * as PartTest from "@effect-raft/testing/PartTest"
import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { Effect, Stream } from "effect"
import { join } from "node:path"
import { LogBinding } from "../../../../src/internal/member/replica/logBinding.ts"
import { SelfRepair } from "../../../../src/internal/member/replica/selfRepair.ts"
import * as Machine from "../../../../src/internal/member/replica/stateMachine.ts"
import { Database } from "../../../../src/internal/sqlite/database/database.ts"
import { scrubImage } from "../../../../src/internal/sqlite/files/scrub.ts"
import { FileStore } from "../../../../src/internal/sqlite/stores/fileStore.ts"
import { encode, encodeV2 } from "../../../../src/internal/statements/protocol/commandCodec.ts"
import * as Calls from "../../../../src/internal/workers/calls.ts"
import { command, request } from "../../../OneDatabase.ts"

const statements = [
  "INSERT INTO t DEFAULT VALUES",
  "INSERT INTO t (id) VALUES (1)",
  "INSERT OR ROLLBACK INTO t (id) VALUES (3), (1)",
  "INSERT INTO t (text) VALUES ('two') RETURNING *"
]

PartTest.suite("a database", {
  fileSystem: NodeFileSystem.layer,
  // In this process, because a worker takes a second to start.
  machine: Effect.fnUntraced(function*(directory) {
    const file = join(directory, "app.db")
    const database = yield* Effect.acquireRelease(
      Effect.sync(() => new Database(new FileStore(file))),
      (database) => Effect.sync(() => database.close())
    )
    const call = Calls.inThread(database)
    // `scrubImage` cannot open a database in WAL mode, so header bytes 18 and 19 select the rollback journal.
    const image = Effect.zipWith(
      call("describe"),
      call("serialize"),
      (described, bytes) => ({ ...described, bytes: Stream.succeed(scrubImage(bytes.fill(1, 18, 20))) })
    )
    const replica = { call, image, onReplaced: () => {} }
    return {
      ...new SelfRepair(replica.call, false).extend(Machine.make(replica, () => {})),
      disk: new LogBinding(file, replica),
      read: (query) => replica.call("read", request(String(query)))
    }
  }),
  commands: [
    encode(command(request("CREATE TABLE t (id INTEGER PRIMARY KEY, text DEFAULT (hex(randomblob(4))))"))),
    encodeV2({ kind: "upgrade" }),
    ...statements.map((sql) => encodeV2(command(request(sql))))
  ],
  queries: ["SELECT * FROM t"]
})
