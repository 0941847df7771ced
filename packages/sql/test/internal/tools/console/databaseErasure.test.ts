import * as RunningClock from "@effect-raft/testing/RunningClock"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { rewriteTables } from "../../../../src/internal/tools/console/databaseErasure.ts"
import * as SqlOperator from "../../../../src/SqlOperator.ts"
import { setup } from "./operatedNode.ts"

it.effect("an R*Tree table that a migration replaces during its rewrite keeps its new columns", () =>
  Effect.gen(function*() {
    const { operator, sql } = yield* setup
    yield* sql`CREATE VIRTUAL TABLE tree USING rtree(id, low, high)`
    const migrate = sql.unsafe(`DROP TABLE tree; CREATE VIRTUAL TABLE tree USING rtree(id, low, high, +note);
      INSERT INTO tree VALUES (1, 0, 1, 'kept')`)
    const session = yield* SqlOperator.session(operator, { nodes: ["n1"], mayWrite: true })
    const run = session.runAtomically.bind(session)
    session.runAtomically = (statements, onRows) => Effect.andThen(Effect.orDie(migrate), run(statements, onRows))
    const failures = yield* rewriteTables(session)
    assert.match(failures.join(), /^tree was not rewritten: .*its definition has changed/)
    assert.deepStrictEqual(yield* sql`SELECT note FROM tree`.values, [["kept"]])
  }).pipe(Effect.scoped, Effect.provide(RunningClock.layer)))
