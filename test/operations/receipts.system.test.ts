/** Kills the process of a sole node, and restarts it with edited code. */
import { assert, it } from "@effect/vitest"
import { Effect, Random } from "effect"
import { globSync, mkdirSync, readFileSync, renameSync } from "node:fs"
import { join } from "node:path"
import * as Child from "../fixtures/Child.ts"
import { ifComplete } from "../fixtures/completeRun.ts"
import { programOf } from "../fixtures/programs.ts"
import { temporaryDirectory } from "../fixtures/temporaryDirectory.ts"
import { start } from "../upgrade/raftNode/soleShopRuns.ts"
import * as Cluster from "./erasure/Cluster.ts"

const cli = (...args: ReadonlyArray<string>) =>
  Effect.map(Cluster.run(...args), ({ code, err }) => assert.strictEqual(code, 0, err))

it.live.each(["files", ...ifComplete("sqlite")])(
  "a node with its log in %s stops only for a real edit after `kill -9` under load",
  (storage) =>
    Effect.gen(function*() {
      const cwd = yield* temporaryDirectory
      const program = programOf("soleShop")
      const first = yield* start(cwd, program, "first", storage, "load")
      const told = yield* Effect.delay(first.end("SIGKILL"), yield* Random.nextIntBetween(0, 300))

      const { code, output } = yield* Child.run(process.execPath, [program, "helper", storage], { cwd })
      assert.match(output, /replaying app\/Shop.Order in entry \d+ gives another result/)
      assert.deepStrictEqual([code, output.includes("serves")], [1, false])

      const { alarms, served } = yield* start(cwd, program, "bundled", storage)
      assert.isTrue(served >= told && served <= told + 8 * 20, `${served} after ${told}`)
      assert.strictEqual(alarms, 0)
    }).pipe(Effect.scoped)
)

it.live("a version that starts clears the alarm of a refused one, also before the first checkpoint", () =>
  Effect.gen(function*() {
    const cwd = yield* temporaryDirectory
    const program = programOf("soleShop")
    const first = yield* Child.start(process.execPath, [program, "first"], { cwd })
    yield* Effect.andThen(first.awaitOutput("told"), first.stop("SIGKILL"))
    yield* Child.run(process.execPath, [program, "helper"], { cwd })
    assert.strictEqual((yield* start(cwd, program, "bundled")).alarms, 0)
  }).pipe(Effect.scoped))

it.live("`erase` clears the receipts, and a backup has none", () =>
  Effect.gen(function*() {
    const cwd = yield* temporaryDirectory
    const program = programOf("soleShop")
    const address = `n1=unix:${join(cwd, "n1.sock")}`
    const isCleared = () => readFileSync(join(cwd, "data/raft/receipts.scratch")).every((byte) => byte === 0)
    const first = yield* start(cwd, program, "first")
    yield* cli("backup", join(cwd, "backup"), "--nodes", address)
    assert.isFalse(isCleared())
    yield* cli("erase", "--delete-archive", "--nodes", address)
    assert.isTrue(isCleared())
    yield* first.end("SIGKILL")

    const restored = yield* temporaryDirectory
    const members = `n1=unix:${join(restored, "n1.sock")}`
    yield* cli("restore", join(cwd, "backup"), join(restored, "target"), "--cluster", "new", "--members", members)
    assert.isEmpty(globSync("**/*.scratch", { cwd: restored }))
    mkdirSync(join(restored, "data"))
    renameSync(join(restored, "target/n1"), join(restored, "data/raft"))
    const { alarms, served } = yield* start(restored, program, "helper", "restored")
    assert.deepStrictEqual([served, alarms], [40, 0])
  }).pipe(Effect.scoped))
