/** The steps of `docs/guide/backups.md` for nodes with `RAFT_PEERS`. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { execFile } from "node:child_process"
import { renameSync } from "node:fs"
import { join } from "node:path"
import { promisify } from "node:util"
import { programOf } from "../../../test/fixtures/programs.ts"
import * as TcpPods from "./fixtures/TcpPods.ts"

const cli = programOf("effect-raft")

it.live("nodes with RAFT_PEERS start from a restored backup, and then replace a lost volume", () =>
  Effect.gen(function*() {
    const { addresses, root, start, startAll } = yield* TcpPods.make
    const RAFT_PEERS = TcpPods.listOf(addresses)
    const effectRaft = (...args: Array<string>) =>
      Effect.promise(() => promisify(execFile)(process.execPath, [cli, ...args], { cwd: root, env: { RAFT_PEERS } }))
    const auto = { RAFT_AUTO_MEMBERSHIP: "true" }
    const old = yield* startAll(() => auto)
    const tokens = yield* Effect.forEach(old, (pod) => pod.write)
    yield* effectRaft("backup", "monday.backup")
    yield* effectRaft("restore", "monday.backup", "restored", "--cluster", "kv-2", "--members", RAFT_PEERS)
    yield* Effect.forEach(old, (pod) => pod.loseVolume)
    for (const at of [0, 1, 2]) renameSync(join(root, "restored", `app-${at}`), join(root, `${at}`))

    const settings = { ...auto, RAFT_CLUSTER: "kv-2" }
    const pods = yield* startAll(() => settings)
    for (const pod of pods) assert.isAbove(yield* pod.write, Math.max(...tokens))
    assert.strictEqual((yield* pods[2].status).id, "app-2")
    yield* pods[2].loseVolume
    assert.match((yield* (yield* start(2, settings)).status).id, /^app-2-\w{8}$/)
  }))
