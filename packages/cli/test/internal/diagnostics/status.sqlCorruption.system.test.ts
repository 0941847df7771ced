/** `backup --keep`, `status` and `explain` on a cluster whose members have damaged database files. */
import { assert, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { type Notes, Transport } from "effect-raft/Transport"
import { copyFileSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { eventually } from "../../../../../test/fixtures/eventually.ts"
import { corruptLeaf, createDocs } from "../../../../sql/test/internal/sqlite/files/corruption.ts"
import * as SqlNodes from "../../SqlNodes.ts"

const makeCluster = Effect.fnUntraced(function*(third: { readonly isWitness?: true } = {}) {
  const cli = yield* SqlNodes.make
  const members = [{ id: "n1" }, { id: "n2" }, { id: "n3", ...third }]
  const start = (id: string) => cli.start("app", { id, members })
  const startAll = Effect.all([start("n1"), start("n2"), start("n3")], { concurrency: 3 })
  const nodes = yield* startAll
  const [{ flags, sql }] = nodes
  // The large row ID keeps content samples away from the other rows.
  yield* sql.unsafe(`${createDocs}; UPDATE docs SET rowid = 1 << 50 WHERE id = 1200;
    UPDATE docs SET body = upper('correct') WHERE id = 600`)
  const old = ["2020", "2021"].map((year) => cli.path(`${year}-01-01T000000Z.backup`))

  /** Adds a backup to a series of two copies of the file `sound`. Reports which copies remain, and the new content. */
  const rotate = Effect.fnUntraced(function*(...source: ReadonlyArray<string>) {
    for (const file of old) copyFileSync(cli.path("sound"), file)
    const result = yield* cli.run("backup", ...source, cli.path("{time}.backup"), "--keep", "1")
    const added = readdirSync(cli.root).map((name) => cli.path(name))
      .find((file) => file.endsWith(".backup") && !old.includes(file))
    const value = added && /[BC]ORRECT/.exec(readFileSync(added, "latin1"))?.[0]
    if (added !== undefined) rmSync(added)
    return { ...result, outcome: [result.code, value, ...old.map(existsSync)] }
  })
  return { ...cli, flags, nodes, rotate, start, startAll }
})

it.live.each([
  { from: [], outcome: [0, "CORRECT", true, true] },
  { from: ["--from", "n2"], outcome: [1, undefined, true, true] }
])(
  "a flipped bit in an unindexed value neither enters a backup nor replaces one: $from",
  ({ from, outcome }) =>
    Effect.gen(function*() {
      const { flags, nodes: [, second], path, rotate, start, succeed } = yield* makeCluster()
      yield* succeed("backup", path("sound"), "--from", "n2", ...flags)
      yield* second.stop
      writeFileSync(second.file, readFileSync(second.file, "latin1").replace("CORRECT", "BORRECT"), "latin1")
      yield* (yield* start("n2")).sql`PRAGMA user_version = 1`
      const result = yield* rotate(...from, ...flags)
      assert.deepStrictEqual(result.outcome, outcome, result.err)
      assert.include(result.err, "the rows of n2 differ")
    })
)

/**
 * Makes n1 start every comparison. The command would choose the fastest member. If that is the corrupt one, the
 * command retries, and compares the rebuilt database.
 */
const startingAtN1 = Layer.effect(
  Transport,
  Effect.map(Transport, ({ join }) => {
    const redirect = (notes: Notes): Notes => ({
      ...notes,
      send: (to, note) => notes.send(Buffer.from(note).includes(`"verify"`) ? "n1" : to, note)
    })
    return Transport.of({
      join: (self, receive) =>
        Effect.map(join(self, receive), (all) => ({ ...all, ...all.notes && { notes: redirect(all.notes) } }))
    })
  })
)

it.live("a member that a comparison finds corrupt reports that it has no hash", () =>
  Effect.gen(function*() {
    const { flags, nodes: [, , third], path, start, succeed, transport } = yield* makeCluster()
    yield* succeed("backup", path("sound"), "--from", "n3", ...flags)
    yield* third.stop
    corruptLeaf(third.file)
    yield* (yield* start("n3")).sql`PRAGMA user_version = 1`
    const network = Layer.provide(startingAtN1, transport)
    // The test times out if the command waits for the hash.
    const { code, out } = yield* SqlNodes.runOver(network, "compare", "--timeout", "600s", ...flags)
    assert.strictEqual(code, 1, out)
  }))

it.live("--keep prunes with a member down, and keeps the oldest backup of a directory", () =>
  Effect.gen(function*() {
    const { flags, nodes: [first, , third], path, rotate, succeed } = yield* makeCluster()
    yield* succeed("backup", path("sound"), "--from", "n1", ...flags)
    assert.deepStrictEqual((yield* rotate(first.directory)).outcome, [0, "CORRECT", true, false])
    yield* Effect.andThen(third.stop, first.sql`SELECT 1`)
    const { err, outcome } = yield* rotate(...flags)
    assert.deepStrictEqual([err, outcome], ["", [0, "CORRECT", false, false]])
  }))

it.live(
  "a backup that no other member can confirm replaces older backups only on request",
  () =>
    Effect.gen(function*() {
      const { flags, nodes: [first, second], path, rotate, succeed } = yield* makeCluster({ isWitness: true })
      yield* succeed("backup", path("sound"), ...flags)
      yield* Effect.andThen(second.stop, first.sql`SELECT 1`)
      const { err, outcome } = yield* rotate(...flags)
      assert.deepStrictEqual(outcome, [0, "CORRECT", true, true], err)
      assert.include(err, "No older backup was deleted")
      assert.deepStrictEqual((yield* rotate("--skip-compare", ...flags)).outcome, [0, "CORRECT", false, false])
    })
)

it.live(
  "status fails when every database is damaged, and its advice repairs the cluster",
  () =>
    Effect.gen(function*() {
      const { flags, nodes, run, startAll, succeed } = yield* makeCluster()
      for (const { sql } of nodes) yield* sql`SELECT 1`
      for (const { file } of nodes) rmSync(file)
      const { code, out } = yield* eventually("no voter can serve requests", run("status", ...flags), {
        every: 200,
        until: ({ out }) => out.includes("0 of 3 voters can serve requests")
      })
      assert.strictEqual(code, 1)
      for (const text of [out, yield* succeed("explain", ...flags)]) assert.include(text, "so restart n1, n2, n3.")

      for (const { stop } of nodes) yield* stop
      assert.include(yield* succeed("doctor", nodes[0].directory), "but EMPTY")
      for (const { sql } of yield* startAll) {
        assert.deepStrictEqual(yield* sql`SELECT count(*) FROM docs`.values, [[1200]])
      }
      yield* succeed("status", ...flags)
      // The settings may still list a removed member.
      assert.include(yield* succeed("alarms", "clear", ...flags.with(1, "n1=n1:1,n0=n0:1")), "Cleared")
    })
)

it.live("a backup exits with code 1 if the node withholds its snapshot in a tie", () =>
  Effect.gen(function*() {
    const { flags, nodes: [first, second], path, run, start, succeed } = yield* makeCluster({ isWitness: true })
    yield* succeed("backup", path("sound"), "--from", "n2", ...flags)
    yield* second.stop
    writeFileSync(second.file, readFileSync(second.file, "latin1").replace("CORRECT", "BORRECT"), "latin1")
    yield* (yield* start("n2")).sql`PRAGMA user_version = 1`
    yield* Effect.andThen(first.sql`SELECT 1`, run("compare", ...flags))
    let attempts = 0
    const backUp = Effect.suspend(() =>
      run("backup", path(`attempt${++attempts}`), "--from", `n${1 + attempts % 2}`, ...flags)
    )
    const { code } = yield* eventually("a backup is rejected", backUp, {
      every: 200,
      until: ({ err }) => err.includes("may have diverged")
    })
    assert.strictEqual(code, 1)
  }))
