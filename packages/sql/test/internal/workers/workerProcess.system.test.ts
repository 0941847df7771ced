/** The worker processes of a member that runs in its own process, with a 256 MB heap. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { execFileSync } from "node:child_process"
import { join } from "node:path"
import { createInterface } from "node:readline"
import * as Child from "../../../../../test/fixtures/Child.ts"
import { eventually } from "../../../../../test/fixtures/eventually.ts"
import { temporaryDirectory } from "../../../../../test/fixtures/temporaryDirectory.ts"
import { environmentOf } from "../../../src/internal/workers/workerCommand.ts"
import { endless } from "../../runaway.ts"

const start = Effect.gen(function*() {
  const directory = yield* temporaryDirectory
  // A worker that inherited `-e` would start another member.
  const program = `import(${JSON.stringify(join(import.meta.dirname, "../../runawayMember.ts"))})`
  const args = ["--max-old-space-size=256", "--no-warnings", "-e", program]
  const member = yield* Child.start(process.execPath, args, { env: { ...process.env, DATA: directory } })
  const { stdin, stdout } = member.process
  const results = createInterface({ input: stdout })[Symbol.asyncIterator]()
  const send = (sql: string, timeout = 60_000) => stdin.write(`${JSON.stringify([sql, timeout])}\n`)
  const run = Effect.fnUntraced(function*(sql: string, timeout?: number) {
    send(sql, timeout)
    const result = yield* Effect.promise(() => results.next())
    // If the output has ended, `whileRunning` reports why.
    return result.done ? yield* Effect.never : result.value
  }, (effect) => member.whileRunning(effect))
  /** The running workers of this member's database. */
  const workers = Effect.sync(() =>
    execFileSync("ps", ["-Aww", "-o", "pid=,state=,args="], { encoding: "utf8" }).split("\n")
      .filter((line) => line.includes(join(directory, "n1.db")))
      .map((line) => ({ pid: Number.parseInt(line), isBusy: /^\s*\d+ R/.test(line) }))
  )
  yield* run("CREATE TABLE t (n)")
  return { member, run, send, workers }
})

const gigabyte =
  "WITH c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c LIMIT 100000) SELECT hex(zeroblob(5000)) || i FROM c"

it.live(
  "an endless read, an endless write and a 1 GB result fail, and the next statement is answered",
  () =>
    Effect.gen(function*() {
      const { run } = yield* start
      assert.strictEqual(yield* run(endless, 200), "StatementTimeoutError")
      assert.strictEqual(yield* run("SELECT 1"), "[[1]]")
      assert.strictEqual(yield* run(`INSERT INTO t ${endless}`, 200), "StatementTimeoutError")
      assert.strictEqual(yield* run("INSERT INTO t VALUES (2) RETURNING n"), "[[2]]")
      assert.strictEqual(yield* run(gigabyte), "UnknownError")
      assert.strictEqual(yield* run("SELECT n FROM t"), "[[2]]")
    }).pipe(Effect.scoped)
)

it.live(
  "workers ignore SIGINT, SIGTERM and SIGUSR2, are replaced after SIGKILL, and exit with their node",
  () =>
    Effect.gen(function*() {
      const { member, run, workers } = yield* start
      yield* run("SELECT 1")
      const pids = Effect.map(workers, (all) => all.map(({ pid }) => pid))
      const before = yield* pids
      assert.lengthOf(before, 2)
      for (const signal of ["SIGINT", "SIGTERM", "SIGUSR2", "SIGKILL"]) {
        assert.deepStrictEqual(yield* pids, before)
        for (const pid of before) process.kill(pid, signal)
        assert.strictEqual(yield* run(`INSERT INTO t VALUES ('${signal}')`), "[]")
        assert.strictEqual(yield* run(`SELECT count(*) FROM t WHERE n = '${signal}'`), "[[1]]")
      }
      member.process.stdin.end()
      assert.strictEqual(yield* member.exited, 0, member.output())
      assert.deepStrictEqual(yield* pids, [])
    }).pipe(Effect.scoped)
)

it.live("no worker outlives a SIGKILL of its node, even inside an endless statement", () =>
  Effect.gen(function*() {
    const { member, run, send, workers } = yield* start
    // If this test fails, the workers would run their statements forever.
    yield* Effect.addFinalizer(() =>
      Effect.map(workers, (all) => all.forEach(({ pid }) => process.kill(pid, "SIGKILL")))
    )
    yield* run("SELECT 1")
    send(endless)
    send(`INSERT INTO t ${endless}`)
    const areBusy = eventually("both workers are busy", workers, {
      until: (all) => all.filter(({ isBusy }) => isBusy).length === 2,
      every: 100
    })
    yield* member.whileRunning(Effect.replicateEffect(areBusy, 3))
    member.process.kill("SIGKILL")
    yield* eventually("no worker runs", workers, {
      until: ({ length }) => length === 0,
      every: 100,
      within: "20 seconds"
    })
  }).pipe(Effect.scoped))

it("a worker gets no debugger flags or preloads, and keeps temporary files next to the database", () => {
  const parent = { NODE_OPTIONS: "--inspect-brk=9229 --require ./metrics.cjs --inspect-port 9230 --inspect" }
  const { NODE_OPTIONS, SQLITE_TMPDIR } = environmentOf("/data/app.db", parent)
  assert.deepStrictEqual([NODE_OPTIONS, SQLITE_TMPDIR], [undefined, "/data"])
})
