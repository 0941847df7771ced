/** Tables at the largest row ID, on a member with a file and worker processes. */
import { assert, it } from "@effect/vitest"
import { Effect, Exit } from "effect"
import { temporaryDirectory } from "../../../../../../test/fixtures/temporaryDirectory.ts"
import { clientOf, serve } from "../../../route.ts"
import { startMember } from "../../../singleMember.ts"

it.live("a repeated statement that computes the last AUTOINCREMENT key does not stop the member", () =>
  Effect.gen(function*() {
    const sql = yield* startMember({ file: `${yield* temporaryDirectory}/app.db` })
    yield* sql`CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT)`
    const insert = (bits: number) => sql`INSERT INTO t VALUES (~(1 << ${bits})), (${bits}), (NULL)`
    yield* insert(1)
    assert.isTrue(Exit.isFailure(yield* Effect.exit(insert(63))))
    yield* insert(9)
  }).pipe(Effect.scoped))

it.live(
  "no client can commit a repeated statement that computes the largest row ID and replaces it",
  () =>
    Effect.gen(function*() {
      const member = yield* startMember({ file: `${yield* temporaryDirectory}/app.db` })
      yield* member`CREATE TABLE t (id INTEGER PRIMARY KEY, n UNIQUE); INSERT INTO t VALUES (1 << 60, 9)`
      for (const sql of [member, yield* clientOf({ urls: [yield* serve(member)] })]) {
        const alone = (bits: number) => sql`REPLACE INTO t VALUES (~(1 << ${bits}), 1), (NULL, 1)`
        for (const write of [alone, (bits: number) => sql.withTransaction(alone(bits))]) {
          yield* write(1)
          assert.include((yield* Effect.flip(write(63))).message, "maximum row id")
        }
      }
      assert.deepStrictEqual(yield* member`SELECT id - (1 << 60) FROM t ORDER BY id`.values, [[0], [1]])
    }).pipe(Effect.scoped)
)
