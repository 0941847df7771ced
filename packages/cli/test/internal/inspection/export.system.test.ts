import { Program } from "@effect-raft/cli"
import * as NodeServices from "@effect/platform-node/NodeServices"
import { assert, it } from "@effect/vitest"
import { Deferred, Effect, FileSystem } from "effect"
import { TestConsole } from "effect/testing"
import { execFileSync } from "node:child_process"
import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs"
import { readFile } from "node:fs/promises"
import { join } from "node:path"
import { Writable } from "node:stream"
import { temporaryDirectory } from "../../../../../test/fixtures/temporaryDirectory.ts"
import * as Connect from "../../../src/internal/connection/connect.ts"
import { Streams } from "../../../src/internal/console/streams.ts"
import * as WorkCluster from "../work/WorkCluster.ts"
import * as Shop from "./Shop.ts"

/** Enough text for several chunks. */
const customers = Array.from({ length: 40 }, () => "é".repeat(50_000))

const setUp = Effect.gen(function*() {
  const [cluster, directory] = [yield* Shop.make(customers), yield* temporaryDirectory]
  const file = join(directory, "orders.jsonl")
  /** Exports from n2, and runs `event` after each write to the file. */
  const exportWith = (event: Effect.Effect<unknown>) =>
    Program.run(["export", "shop/Orders", file, "--nodes", "n1=n1:1", "--from", "n2"]).pipe(
      Effect.updateService(FileSystem.FileSystem, (files): FileSystem.FileSystem => ({
        ...files,
        open: (...args) =>
          Effect.map(files.open(...args), (open) => {
            const writeAll = open.writeAll.bind(open)
            return Object.assign(open, { writeAll: (bytes: Uint8Array) => Effect.tap(writeAll(bytes), event) })
          })
      })),
      Effect.zipWith(TestConsole.errorLines, (code, lines) => ({ code, err: lines.join("\n") })),
      Effect.provideService(Connect.Network, cluster.transport),
      Effect.provide([NodeServices.layer, TestConsole.layer])
    )
  return { ...cluster, directory, file, exportWith }
})

it.live("writes a private file, and replaces none", () =>
  WorkCluster.runLive(Effect.gen(function*() {
    const { cli, directory, exportWith, file } = yield* setUp
    const other = join(directory, "secrets.jsonl")
    assert.strictEqual((yield* cli("export", "shop/Orders", other, "--show-secrets")).code, 0)
    assert.include((yield* cli("export", "shop/Orders", other)).err, "already exists")
    const rows = readFileSync(other, "utf8").trimEnd().split("\n").slice(1).map((line) => JSON.parse(line).value)
    assert.deepStrictEqual(rows.map((row) => [row.customer, row.voucher]), customers.map((name) => [name, "SPRING"]))
    if (process.platform !== "win32") assert.strictEqual(statSync(other).mode & 0o777, 0o600)

    const { code } = yield* exportWith(Effect.sync(() => writeFileSync(file, "created meanwhile")))
    assert.deepStrictEqual([code, readFileSync(file, "utf8")], [2, "created meanwhile"])
    assert.sameMembers(readdirSync(directory), ["orders.jsonl", "secrets.jsonl"])
  })))

it.live("leaves no file after a rejection, an interruption or the loss of the node", () =>
  WorkCluster.runLive(Effect.gen(function*() {
    const { cli, directory, exportWith, file, n2 } = yield* setUp
    assert.strictEqual((yield* cli("export", "shop/Order", file)).code, 2)
    assert.include((yield* cli("export", "shop/Orders", join(file, "x"))).err, "no such file or directory")

    const written = yield* Deferred.make<void>()
    const hang = Effect.andThen(Deferred.succeed(written, undefined), Effect.never)
    assert.isUndefined(yield* Effect.raceFirst(exportWith(hang), Deferred.await(written)))

    const { code, err } = yield* exportWith(n2.stop)
    assert.include(err, "Nothing was exported: reading from n2 failed")
    assert.deepStrictEqual([code, readdirSync(directory)], [1, []])
  })))

it.live("writes only the lines to standard output or a named pipe", () =>
  WorkCluster.runLive(Effect.gen(function*() {
    const { cli, directory, file } = yield* setUp
    const rowsOf = (bytes: Buffer) => String(bytes).split("\n").slice(1)
    yield* cli("export", "shop/Orders", file)
    const expected = rowsOf(readFileSync(file))
    const piped = Effect.fnUntraced(function*(name: string, error?: Error) {
      const chunks: Array<Buffer> = []
      const output = new Writable({
        write: (chunk, _, done) => {
          chunks.push(chunk)
          done(error)
        }
      }).on("error", () => {})
      const result = yield* Effect.updateService(cli("export", "shop/Orders", name), Streams, (all) => ({
        ...all,
        output
      }))
      assert.deepInclude(result, { code: 0, out: "" })
      return chunks
    })
    for (const name of ["-", "/dev/stdout"]) assert.deepStrictEqual(rowsOf(Buffer.concat(yield* piped(name))), expected)
    assert.lengthOf(yield* piped("-", new Error("EPIPE")), 1)

    if (process.platform === "win32") return
    const fifo = join(directory, "fifo")
    execFileSync("mkfifo", [fifo])
    const lateReader = Effect.delay(Effect.promise(() => readFile(fifo)), "200 millis")
    const [{ code }, bytes] = yield* Effect.all([cli("export", "shop/Orders", fifo), lateReader], { concurrency: 2 })
    assert.deepStrictEqual([code, rowsOf(bytes)], [0, expected])
  })))
