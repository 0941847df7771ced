/** Comparisons of a large database beside a release. */
import { TcpTransport } from "@effect-raft/transport"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { Operator } from "effect-raft"
import type { SqlError } from "effect/sql"
import { existsSync, rmSync } from "node:fs"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import * as Large from "../../packages/sql/test/internal/member/divergence/largeDatabase.ts"
import { ifComplete } from "../fixtures/completeRun.ts"
import { eventually } from "../fixtures/eventually.ts"
import { freePorts } from "../fixtures/freePorts.ts"
import { temporaryDirectory } from "../fixtures/temporaryDirectory.ts"
import { importProgram, partnersSince, type Release } from "../released/Release.ts"
import * as Current from "./SqlNode.ts"

const load = (release: Release) => importProgram<typeof Current>(release, join(import.meta.dirname, "SqlNode.ts"))

const setUp = Effect.fnUntraced(function*(...versions: ReadonlyArray<typeof Current>) {
  const directory = yield* temporaryDirectory
  const members = (yield* freePorts(3)).map((port, at) => ({ id: `n${at + 1}`, address: `127.0.0.1:${port}` }))
  const start = (version: typeof Current, at: number) =>
    version.start(directory, members, members[at]!, { featureLevel: 2 })
  const nodes = yield* Effect.forEach(versions, start, { concurrency: 3 })
  const transport = yield* Layer.build(TcpTransport.layerClient())
  const operator = yield* Effect.provideContext(Operator.connect({ members }), transport)
  const file = join(directory, "n3.db")
  yield* nodes[0]!.sql.unsafe(Large.create)
  /** Changes the file of `n3`, and restarts that member. */
  const restart = Effect.fnUntraced(
    function*(
      version: typeof Current,
      change: (file: string) => void,
      meanwhile: Effect.Effect<unknown, SqlError.SqlError> = Effect.void
    ) {
      yield* Effect.andThen(nodes[2]!.sql`SELECT 1 FROM padding`, nodes[2]!.stop)
      change(file)
      yield* meanwhile
      return nodes[2] = yield* Effect.tap(start(version, 2), ({ sql }) => sql`SELECT 1 FROM padding`)
    }
  )
  const countHashes = Effect.map(Large.compare(operator, "n1", "n2", "n3"), (hashes) => new Set(hashes).size)
  const isRebuilt = () => existsSync(`${file}-raft-replaced-1`)
  return { countHashes, directory, isRebuilt, operator, restart, sql: nodes[0]!.sql }
})

it.live.each(partnersSince("0.7.0"))(
  "a member of %s has the same pages as the others",
  (release) =>
    Large.withLogs(Effect.fnUntraced(function*(count) {
      const { operator } = yield* setUp(Current, Current, yield* Effect.promise(() => load(release)))
      yield* Large.compareByPages(operator, count)
    }))
)

describe.each(ifComplete("8246e2f"))("%s compares no pages:", async (release) => {
  const Released = await load(release)

  it.live("another layout on a 0.6.0 member counts as equal, and a changed value is repaired", () =>
    Large.withLogs(Effect.fnUntraced(function*(count) {
      const { countHashes, isRebuilt, restart } = yield* setUp(Current, Current, Released)
      yield* restart(Released, Large.changeLayout)
      assert.deepStrictEqual([yield* countHashes, isRebuilt()], [1, false])
      const { sql } = yield* restart(Released, Large.changeValue)
      assert.strictEqual(yield* countHashes, 2)
      yield* eventually("the member is rebuilt", isRebuilt, { every: 50 })
      const query = sql`SELECT value FROM t WHERE id = 50`.values
      assert.deepStrictEqual(yield* eventually("the member answers a query", query), [["value50"]])
      assert.strictEqual(count(Large.byPages), 0)
    })))

  it.live("beside a 0.6.0 member, the next snapshot finds a corrupt index", () =>
    Large.withLogs(Effect.fnUntraced(function*() {
      const { countHashes, isRebuilt, restart } = yield* setUp(Current, Released, Current)
      const { raft, sql } = yield* restart(Current, Large.corruptIndex)
      assert.strictEqual(yield* countHashes, 1)
      yield* Effect.forkScoped(Effect.exit(raft.snapshot))
      yield* eventually("the member is rebuilt", isRebuilt, { every: 50 })
      const query = sql`SELECT id FROM t WHERE key = 'key50'`.values
      assert.deepStrictEqual(yield* eventually("the member answers a query", query), [[50]])
    })))

  it.live("after a rollback, 0.6.0 replays a comparison of pages and a VACUUM to the same state", () =>
    Large.withLogs(Effect.fnUntraced(function*(count) {
      const { countHashes, directory, isRebuilt, operator, restart, sql } = yield* setUp(Current, Current, Current)
      yield* Large.compareByPages(operator, count)
      const old = yield* restart(Released, rmSync, sql`VACUUM`)
      assert.strictEqual(yield* countHashes, 1)
      yield* old.sql`DELETE FROM t WHERE id = 1`
      const outcomesOf = (id: string) => {
        using database = new DatabaseSync(join(directory, `${id}.db`), { readOnly: true, timeout: 5000 })
        return database.prepare("SELECT outcomes FROM effect_raft").get()!["outcomes"]
      }
      yield* eventually("n1 and n3 have equal outcomes", () => outcomesOf("n1") === outcomesOf("n3"), { every: 50 })
      assert.isFalse(isRebuilt())
    })))
})
