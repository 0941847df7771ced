/** Runs the node on files, with a transport in memory. The part needs a directory, which `layerTest` does not have. */
import { RaftNode } from "@effect-raft/node"
import { assert, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { MemoryNetwork } from "effect-raft"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { temporaryDirectory } from "../../../test/fixtures/temporaryDirectory.ts"
import { AuditLog } from "../src/AuditLog.ts"
import * as AuditNode from "../src/AuditNode.ts"

it.live("keeps its records in the data directory, and continues after a restart", () =>
  Effect.gen(function*() {
    const directory = yield* temporaryDirectory
    const node = AuditNode.layer.pipe(
      Layer.provide([RaftNode.layerFiles, MemoryNetwork.layerTransport]),
      Layer.provide([RaftNode.layerSettings({ directory, exitOnFatal: false }), MemoryNetwork.layer()])
    )
    const append = (text: string) => Effect.provide(AuditLog.use((log) => log.append(text)), node)

    assert.deepStrictEqual([yield* append("ann logs in"), yield* append("ann logs out")], [1, 2])
    assert.match(readFileSync(join(directory, "audit.log"), "utf8"), /ann logs in.*\n.*ann logs out/)
  }))
