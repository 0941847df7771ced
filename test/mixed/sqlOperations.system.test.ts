/**
 * Follows the guide's SQL procedures with the CLI, against three processes that take writes the whole time. The
 * steps share one cluster, because each starts from the files that the previous one left.
 */
import * as Sql from "@effect-raft/sql"
import { TcpTransport } from "@effect-raft/transport"
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Layer, Logger, Schedule } from "effect"
import { Replicated } from "effect-raft"
import { existsSync, mkdirSync, readdirSync, renameSync, statSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { corruptLeaf, createDocs } from "../../packages/sql/test/internal/sqlite/files/corruption.ts"
import * as Child from "../fixtures/Child.ts"
import { eventually } from "../fixtures/eventually.ts"
import { freePorts } from "../fixtures/freePorts.ts"
import { programOf } from "../fixtures/programs.ts"
import { temporaryDirectory } from "../fixtures/temporaryDirectory.ts"
import { leaderOf, type Member, start } from "./Processes.ts"
import { withSql, writes } from "./Services.ts"

/** The row IDs of `accounts` have gaps, which a plain `VACUUM` may close. No key of `events` hides a doubled write. */
const original = `${createDocs};
  CREATE TABLE accounts (owner, balance);
  INSERT INTO accounts (rowid, owner, balance) VALUES (3, 'ada', 100), (70, 'bob', 0.5), (900, 'cy', x'00ff');
  CREATE TABLE events (n);
  CREATE TABLE counter AS SELECT 0 AS n`

const rowsOf = (file: string, query: string) => {
  const database = new DatabaseSync(file, { readOnly: true })
  try {
    return database.prepare(query).all()
  } finally {
    database.close()
  }
}

const run = (text: string, params: ReadonlyArray<unknown> = []) => withSql((sql) => sql.unsafe(text, params))

const makeCli = (cwd: string) => {
  const attempt = (command: string, ...rest: ReadonlyArray<string>) =>
    Child.run(process.execPath, [programOf("effect-raft"), ...command.split(" "), ...rest], { cwd })
  const succeed = (command: string, ...rest: ReadonlyArray<string>) =>
    Effect.map(attempt(command, ...rest), ({ code, stderr, stdout }) => {
      assert.strictEqual(code, 0, `${command}:\n${stdout}${stderr}`)
      return stdout
    })
  return { attempt, succeed, path: (name: string) => join(cwd, name) }
}

type Cli = ReturnType<typeof makeCli>

/** Writes until `stop`. Each write adds an event, and every other one is a transaction that also counts itself. */
const startLoad = Effect.gen(function*() {
  const [acknowledged, unknown] = [new Array<number>(), new Set<number>()]
  let [last, isDone] = [0, false]
  const write = Effect.suspend(() => {
    const n = ++last
    const insert = run("INSERT INTO events VALUES (?)", [n])
    return Effect.match(
      n % 2 === 0 ? withSql((sql) => sql.withTransaction(Effect.andThen(writes.transactions, insert))) : insert,
      {
        onSuccess: () => void acknowledged.push(n),
        onFailure: ({ reason }) => void (reason._tag === "ConnectionError" && unknown.add(n))
      }
    )
  })
  const fiber = yield* Effect.forkChild(Effect.repeat(write, { until: () => isDone, schedule: Schedule.spaced(50) }))
  const progress = Effect.suspend(() => {
    const before = acknowledged.length
    const more = eventually("four more writes are acknowledged", () => acknowledged.length >= before + 4, { every: 50 })
    return Effect.raceFirst(more, Fiber.join(fiber))
  })
  /** Returns the events of a file that must have been acknowledged, after checking that its transactions are whole. */
  const eventsIn = (file: string) => {
    const events = rowsOf(file, "SELECT n FROM events ORDER BY n").map(({ n }) => Number(n))
    assert.strictEqual(rowsOf(file, "SELECT n FROM counter")[0]?.["n"], events.filter((n) => n % 2 === 0).length)
    assert.strictEqual(new Set(events).size, events.length)
    return events.filter((n) => !unknown.has(n))
  }
  return { acknowledged, progress, eventsIn, stop: Effect.suspend(() => (isDone = true, Fiber.join(fiber))) }
})

type Load = Effect.Success<typeof startLoad>

const importCluster = Effect.fnUntraced(function*({ path, succeed }: Cli) {
  const source = new DatabaseSync(path("app.db"))
  source.exec(original)
  source.close()
  const addresses = (yield* freePorts(3)).map((port, at) => ({ id: `n${at + 1}`, address: `127.0.0.1:${port}` }))
  const list = addresses.map(({ address, id }) => `${id}=${address}`).join()
  writeFileSync(path("app.env"), `RAFT_cluster=app\nRAFT_members=${list}\n`)
  yield* succeed("sql import app.db app.backup")
  yield* succeed(`restore app.backup data --cluster app --members ${list}`)
  return yield* Effect.forEach(addresses, ({ address, id }) => {
    mkdirSync(path(id))
    renameSync(path(`data/${id}`), path(`${id}/raft`))
    return start({ id, address, cluster: "app", directory: path(id) })
  })
})

const undoMistake = Effect.fnUntraced(function*({ path, succeed }: Cli, load: Load, member: Member) {
  const before = [...load.acknowledged]
  yield* run("DELETE FROM accounts WHERE owner <> ?", ["ada"])
  const later = load.acknowledged.length + 1
  yield* load.progress
  yield* member.run("state")
  const directory = member.pathOf("raft")
  const { index } = JSON.parse(yield* succeed("sql log --json", directory, "--search", "delete from accounts"))
  yield* succeed(`sql recover --before ${index}`, directory, "before.db")
  const recovered = load.eventsIn(path("before.db"))
  assert.includeMembers(recovered, before)
  assert.includeMembers(load.acknowledged.slice(0, later), recovered)
  for (const row of rowsOf(path("before.db"), "SELECT rowid, * FROM accounts WHERE owner <> 'ada'")) {
    yield* run("INSERT INTO accounts (rowid, owner, balance) VALUES (?, ?, ?)", Object.values(row))
  }
})

const sizeOf = (member: Member) => statSync(member.pathOf("app.db")).size

const vacuum = Effect.fnUntraced(function*(members: ReadonlyArray<Member>) {
  for (const member of members) yield* member.run("snapshot")
  for (const member of members) assert.isAbove(sizeOf(member), 6e6)
  yield* run("DELETE FROM docs WHERE id > 1200")
  yield* members[0]!.run("vacuum")
  for (const member of members) yield* member.run("snapshot")
  for (const member of members) assert.isBelow(sizeOf(member), 2e6)
})

/** Corrupts a page of a follower, which then serves no corrupt backup, and is rebuilt. */
const corruptMember = Effect.fnUntraced(function*({ attempt, path, succeed }: Cli, load: Load, member: Member) {
  const { id } = member.settings
  yield* member.kill
  corruptLeaf(member.pathOf("app.db"))
  assert.strictEqual((yield* attempt("doctor", member.pathOf("raft"))).code, 1)
  const restarted = yield* start(member.settings)
  yield* restarted.run("status")
  yield* load.progress
  // The backup succeeds if a sample of rows has found the corruption first, and the member is already rebuilt.
  const { code } = yield* attempt(`backup early.backup --settings app.env --from ${id}`)
  assert.strictEqual(existsSync(path("early.backup")), code === 0)
  if (code === 0) yield* succeed("verify early.backup")
  yield* eventually(`${id} has a disk alarm`, restarted.run("status"), {
    until: ({ alarms = [] }) => alarms.some(({ kind }) => kind === "disk"),
    every: 50
  })
  yield* restarted.run("state")
  assert.isTrue(readdirSync(member.settings.directory).some((name) => name.startsWith("app.db-raft-")))
  yield* succeed("doctor", member.pathOf("raft"))
  yield* succeed(`alarms clear ${id} --kind disk --settings app.env`)
})

/** Exports from the rebuilt member: from a backup under load, and from the cluster after the last write. */
const exportAll = Effect.fnUntraced(function*({ path, succeed }: Cli, load: Load, id: string) {
  const before = [...load.acknowledged]
  yield* succeed(`backup monday.backup --settings app.env --from ${id}`)
  yield* succeed("verify monday.backup")
  yield* succeed("sql export monday.db --backup monday.backup")
  yield* load.progress
  yield* load.stop
  assert.includeMembers(load.eventsIn(path("monday.db")), before)
  yield* succeed("sql export last.db --settings app.env")
  assert.deepStrictEqual(load.eventsIn(path("last.db")), load.acknowledged)
  for (const file of ["monday.db", "last.db"]) {
    for (const query of ["name, sql FROM sqlite_schema ORDER BY 1", "rowid, * FROM accounts", "rowid, * FROM docs"]) {
      assert.deepStrictEqual(rowsOf(path(file), `SELECT ${query}`), rowsOf(path("app.db"), `SELECT ${query}`))
    }
  }
})

it.live(
  "an export equals the acknowledged writes after an import, a recovery, a vacuum and a corrupt member",
  () =>
    Effect.gen(function*() {
      const cli = makeCli(yield* temporaryDirectory)
      const members = yield* importCluster(cli)
      const addresses = members.map(({ settings: { address, id } }) => ({ id, address }))
      const client = Sql.layerClient().pipe(
        Layer.provide(Replicated.client([Sql.Remote], { members: addresses, cluster: "app", requestTimeout: 60_000 })),
        Layer.provide(TcpTransport.layerClient())
      )
      for (const member of members) yield* member.run("state")

      yield* Effect.gen(function*() {
        const load = yield* startLoad
        for (const offset of [1200, 2400, 3600, 4800, 6000]) {
          yield* run("INSERT INTO docs SELECT id + ?, randomblob(1000) FROM docs WHERE id <= 1200", [offset])
        }
        yield* load.progress
        yield* undoMistake(cli, load, members[1]!)
        yield* vacuum(members)
        yield* load.progress
        const follower = members[((yield* leaderOf(members)) + 1) % 3]!
        yield* corruptMember(cli, load, follower)
        yield* exportAll(cli, load, follower.settings.id)
      }).pipe(Effect.provide(client))
    }).pipe(Effect.scoped, Effect.provide(Logger.layer([])))
)
