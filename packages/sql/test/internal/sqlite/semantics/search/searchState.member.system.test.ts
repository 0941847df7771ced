/** The state of full-text searches, on a member and over HTTP. */
import { assert, it } from "@effect/vitest"
import { Effect, Exit } from "effect"
import { temporaryDirectory } from "../../../../../../../test/fixtures/temporaryDirectory.ts"
import { clientOf, serve } from "../../../../route.ts"
import { startMember } from "../../../../singleMember.ts"

it.live.each(["a file", ":memory:"])(
  "neither a member nor a remote client can store a cursor ID in %s",
  (file) =>
    Effect.gen(function*() {
      const member = yield* startMember({ file: file === ":memory:" ? file : `${yield* temporaryDirectory}/app.db` })
      yield* member`PRAGMA trusted_schema = OFF`
      yield* member`CREATE TABLE o (x); CREATE VIRTUAL TABLE n USING fts5(a, locale=1); INSERT INTO n VALUES ('hello')`
      for (const sql of [member, yield* clientOf({ urls: [yield* serve(member)] })]) {
        const write = sql`INSERT INTO o SELECT n FROM n`
        const ignoring = Effect.andThen(Effect.ignore(write), sql`INSERT INTO o VALUES (1)`)
        for (const each of [write, sql.withTransaction(write), sql.withTransaction(ignoring)]) {
          assert.isTrue(Exit.isFailure(yield* Effect.exit(each)))
        }
        assert.isEmpty(yield* sql`SELECT * FROM o`)
      }
    }).pipe(Effect.scoped)
)
