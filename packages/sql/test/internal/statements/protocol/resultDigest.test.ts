/** Lazy digests, which omit the row ID. */
import { assert, expect, it } from "@effect/vitest"
import { runtime } from "../../../../src/internal/sqlite/versions/runtime.ts"
import { commitIdOf } from "../../../../src/internal/statements/protocol/commitId.ts"
import { command, OneDatabase, request } from "../../../OneDatabase.ts"

const insert = "INSERT INTO t VALUES (0)"
const committed = { resultSets: [{ rows: [], written: { changes: 1, lastInsertRowid: 2 } }] }
const conflict = { conflict: `${insert} []` }

it.each(
  [
    ["commits at format 5", 5, true, false, committed],
    ["commits during a transition", 5, true, true, committed],
    ["conflicts at format 4", 4, true, false, conflict],
    ["conflicts for an older client", 5, undefined, false, conflict]
  ] as const
)("an insert whose row ID has changed %s, and so does its repeat", (_, version, defersRowId, isInTransition, reply) => {
  const one = new OneDatabase(undefined, version)
  one.run("CREATE TABLE t (n)")
  if (isInTransition) one.apply({ kind: "phase", phase: "opened", since: 0, runtime })
  const sent = { ...request(insert), form: "raw", defersRowId } as const
  const executed = one.database.execute(1, command(), sent)
  assert("resultDigest" in executed)
  one.run(insert)
  const commit = { ...command({ ...sent, resultDigest: executed.resultDigest }), id: commitIdOf(sent, 0) }
  expect(one.apply(commit, commit)).toEqual([reply, reply])
})
