/** Tests the support bundle. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { readdirSync, readFileSync, statSync } from "node:fs"
import { join } from "node:path"
import { temporaryDirectory } from "../../../../../test/fixtures/temporaryDirectory.ts"
import * as TestNodes from "../../../../../test/fixtures/TestNodes.ts"
import * as RunningCluster from "../../RunningCluster.ts"

it.effect("effect-raft bundle includes each reachable member's diagnostics and reports unreachable members", () =>
  RunningCluster.seeded(Effect.gen(function*() {
    const cluster = yield* RunningCluster.make()
    const { id } = yield* cluster.awaitLeader
    const other = id === "n1" ? "n2" : "n1"
    yield* TestNodes.result(cluster.stop(other))
    const directory = yield* temporaryDirectory
    const path = join(directory, "kv.json")

    const { code, err, out } = yield* cluster.effectRaft("bundle", path)

    assert.deepStrictEqual([code, out], [0, `Diagnostics of 2 members saved to ${path}.`])
    assert.match(err, new RegExp(`^${other}: `))
    assert.strictEqual(statSync(path).mode & 0o777, 0o600)
    const bundle = JSON.parse(readFileSync(path, "utf8"))
    assert.include(bundle.verdict, `${other} was stopped. One more voter failure`)
    assert.include(bundle.summary[0], `Cluster raft: leader ${id},`)
    assert.deepStrictEqual(Object.keys(bundle.members).sort(), ["n1", "n2", "n3"].filter((each) => each !== other))
    const { explain, history, leaders, particulars, peers, status, summary } = bundle.members[id]
    assert.strictEqual(status.id, id)
    assert.strictEqual(summary.id, id)
    assert.isArray(explain.reasons)
    assert.isAbove(leaders.length, 0)
    assert.isAbove(history.length, 0)
    assert.isAbove(peers.length, 0)
    assert.strictEqual(particulars.settings.id, id)
    assert.isAbove(particulars.settings.electionTimeout, 0)
    assert.strictEqual(particulars.metrics.is_leader, 1)
    assert.strictEqual(particulars.metrics["alarms{kind=\"disk\"}"], 0)

    // An existing file is not overwritten.
    assert.strictEqual((yield* cluster.effectRaft("bundle", path)).code, 2)
    assert.deepStrictEqual(readdirSync(directory), ["kv.json"])
  })))
