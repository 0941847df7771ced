/** Statements that run on top of commits in flight. */
import { assert, expect, it } from "@effect/vitest"
import { command, OneDatabase, request } from "../../../OneDatabase.ts"

const setUp = (verb = "INSERT") => {
  const one = new OneDatabase(undefined, 5)
  one.run("CREATE TABLE t (n UNIQUE)")
  const first = request(`${verb} INTO t VALUES (1)`)
  const executed = one.database.execute(1, command(), first)
  assert("resultDigest" in executed)
  const second = request("INSERT INTO t VALUES (2) RETURNING rowid")
  const follow = (areHidden = false) =>
    one.database.execute(2, command(), second, [], { transactions: [[1, undefined]], areHidden })
  const rows = () => one.database.read(request("SELECT n FROM t"))
  return { one, follow, rows, second, commit: command({ ...first, resultDigest: executed.resultDigest }) }
}

it("a transaction conflicts if its predecessor never reaches the log", () => {
  const { follow, one, rows, second } = setUp()
  const executed = follow()
  assert("resultDigest" in executed)
  expect(executed).toMatchObject({ base: 0, outcome: { rows: [{ rowid: 2 }] } })
  expect(one.apply(command({ ...second, resultDigest: executed.resultDigest }))[0]).toHaveProperty("conflict")
  expect(rows()).toEqual({ rows: [] })
})

it("a result that depends on a hidden predecessor is withheld", () => {
  expect(setUp().follow(true)).toHaveProperty("conflict")
})

it("a predecessor that is applied does not run again", () => {
  const { commit, follow, one } = setUp("REPLACE")
  one.apply(commit)
  expect(follow(true)).toMatchObject({ outcome: { rows: [{ rowid: 2 }] } })
})

it("nothing is written after a predecessor's OR ROLLBACK", () => {
  const { follow, one, rows } = setUp("INSERT OR ROLLBACK")
  one.run("INSERT INTO t VALUES (1)")
  expect(follow()).toHaveProperty("conflict")
  expect(rows()).toEqual({ rows: [{ n: 1 }] })
})
