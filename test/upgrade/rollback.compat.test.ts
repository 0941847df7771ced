/** Upgrades three processes from 0.5.0, rolls them back, upgrades them again and finalizes, all under writes. */
import { Backup, Restoration } from "@effect-raft/storage"
import { assert, it } from "@effect/vitest"
import { Effect, Schedule } from "effect"
import { execFile, spawn } from "node:child_process"
import { hash } from "node:crypto"
import { once } from "node:events"
import { mkdirSync, readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { createInterface } from "node:readline"
import { temporaryDirectory } from "../../packages/sql/test/temporaryDirectory.ts"
import { freePorts } from "../freePorts.ts"
import { programOf } from "../programs.ts"
import { copyPrograms, unpack } from "../released/Release.ts"
import type { Settings } from "./Shop.ts"

const release = "159a3f6"
const current = join(import.meta.dirname, "Shop.ts")

const start = Effect.fnUntraced(function*(program: string, settings: Settings) {
  mkdirSync(settings.directory, { recursive: true })
  const child = spawn(process.execPath, [program, JSON.stringify(settings)])
  const closed = once(child, "close")
  const stop = (signal: NodeJS.Signals) => Effect.promise(() => (child.kill(signal), closed))
  yield* Effect.addFinalizer(() => stop("SIGKILL"))
  const seen = { log: "", acknowledged: new Array<string>(), failed: new Array<string>() }
  child.stderr.on("data", (chunk) => seen.log += chunk)
  const lines = createInterface({ input: child.stdout })
  lines.on("line", (line) => lines.emit(JSON.parse(line)[0], JSON.parse(line)[1]))
  for (const event of ["acknowledged", "failed"] as const) lines.on(event, (key) => seen[event].push(key))
  const until = (isMet: () => boolean) =>
    Effect.sync(() => assert.isNull(child.exitCode, seen.log)).pipe(
      Effect.repeat({ until: isMet, schedule: Schedule.spaced(50) }),
      Effect.timeoutOrElse({ duration: 90_000, orElse: () => Effect.die(`${settings.id} is stalled:\n${seen.log}`) })
    )
  /** Waits for one more write of each kind. */
  const writes = Effect.suspend(() => {
    const wanted = seen.acknowledged.length + 4
    return until(() => seen.acknowledged.length >= wanted)
  })
  const keys = Effect.promise(async (): Promise<Array<string>> => {
    child.stdin.write("\n")
    return (await once(lines, "keys"))[0]
  })
  return { settings, seen, stop, until, writes, keys, exitCode: Effect.promise(async () => (await closed)[0]) }
})

const run = (...args: ReadonlyArray<string>) =>
  Effect.callback<{ code: unknown; out: string; text: string }>((resume) => {
    execFile(
      process.execPath,
      args,
      (error, out, err) => resume(Effect.succeed({ code: error?.code ?? 0, out, text: out + err }))
    )
  })

const checksums = (directory: string) =>
  readdirSync(directory, { recursive: true, withFileTypes: true }).filter((each) => each.isFile())
    .map(({ name, parentPath }) => `${name} ${hash("sha256", readFileSync(join(parentPath, name)))}`).sort()

const makeCluster = Effect.gen(function*() {
  const old = join(copyPrograms(release, [current]), "Shop.ts")
  const root = yield* temporaryDirectory
  const members = (yield* freePorts(3)).map((port, at) => ({ id: `n${at + 1}`, address: `127.0.0.1:${port}` }))
  const started: Array<Effect.Success<ReturnType<typeof start>>> = []
  const launch = (program: string, id: string) =>
    Effect.tap(
      start(program, { id, members, directory: join(root, id), storage: id === "n3" ? "sqlite" : "files" }),
      (each) => Effect.sync(() => started.push(each))
    )
  const nodes = yield* Effect.forEach(members, ({ id }) => launch(old, id))
  const clients = [yield* launch(old, "old-client"), yield* launch(current, "new-client")]
  const writes = Effect.suspend(() => Effect.all([...nodes, ...clients].map((each) => each.writes), { concurrency: 5 }))
  /** Restarts members one at a time. The second member is killed, and the others shut down gracefully. */
  const deploy = Effect.fnUntraced(function*(program: string, positions = [0, 1, 2]) {
    for (const at of positions) {
      yield* nodes[at]!.stop(at === 1 ? "SIGKILL" : "SIGTERM")
      nodes[at] = yield* launch(program, members[at]!.id)
      yield* writes
    }
  })
  /** Checks that each member has every acknowledged write exactly once. */
  const verify = Effect.forEach([0, 1, 2], (at) =>
    Effect.gen(function*() {
      const acknowledged = started.flatMap(({ seen }) => seen.acknowledged)
      const keys = yield* nodes[at]!.keys
      const stored = new Set(keys)
      assert.deepStrictEqual(acknowledged.filter((key) => !stored.has(key)), [])
      assert.strictEqual(keys.length, stored.size)
    }))
  const cli = (...args: ReadonlyArray<string>) => run(programOf("effect-raft"), ...args, "--nodes", members[0]!.address)
  yield* writes
  return { old, root, nodes, clients, launch, writes, deploy, verify, cli }
})

it.live("a cluster rolls back to 0.5.0 until it is finalized, and loses no write", () =>
  Effect.gen(function*() {
    const { cli, clients, deploy, launch, nodes, old, root, verify, writes } = yield* makeCluster
    const OldBackup: typeof Backup = yield* Effect.promise(() =>
      import(join(unpack(release), "node_modules/@effect-raft/storage/dist/Backup.js"))
    )
    const backUp = Effect.fnUntraced(function*(name: string) {
      const { code, text } = yield* cli("backup", join(root, name))
      assert.strictEqual(code, 0, text)
      return join(root, name)
    })

    yield* deploy(current, [0, 1])
    assert.include((yield* cli("status")).text, "Level 2 needs n3 (not upgraded).")
    const early = yield* cli("finalize")
    assert.match(early.text, /Nothing was changed.*n3.*Upgrade effect-raft on every member/s)
    assert.strictEqual(early.code, 2)

    yield* deploy(current, [2])
    assert.match((yield* cli("status")).text, /can roll back to effect-raft 0\.5\.0.*run `effect-raft finalize`/s)
    for (const { seen } of nodes) assert.lengthOf(seen.log.match(/can roll back to effect-raft 0\.5\.0/g) ?? [], 1)
    for (const { settings } of nodes) assert.strictEqual((yield* cli("snapshot", settings.id)).code, 0)
    yield* OldBackup.open(yield* backUp("before.backup"))
    yield* verify

    yield* deploy(old)
    yield* verify
    yield* deploy(current)
    assert.include((yield* cli("finalize")).text, "is now at feature level 2")
    yield* writes
    yield* verify
    const { alarms, featureLevel } = JSON.parse((yield* cli("status", "--json")).out)
    assert.deepStrictEqual([alarms, featureLevel.current], [[], 2])
    assert.deepStrictEqual([...nodes, ...clients].flatMap(({ seen }) => seen.failed), [])
    const file = yield* backUp("after.backup")
    assert.include((yield* Effect.flip(OldBackup.open(file))).message, "format version 3")
    const restored = { name: "restored", members: [{ id: "r1", address: "127.0.0.1:1" }], restoration: 1 }
    const plan = yield* Restoration.plan((yield* Backup.open(file)).description, restored, "r1")
    assert.strictEqual(plan.snapshot.membership.format, 2)

    for (const at of [0, 2]) {
      const { settings: { directory, id }, stop } = nodes[at]!
      yield* stop("SIGTERM")
      const before = checksums(directory)
      const refused = yield* launch(old, id)
      assert.strictEqual(yield* refused.exitCode, 78, refused.seen.log)
      assert.include(refused.seen.log, "which this version does not read")
      assert.deepStrictEqual(checksums(directory), before)
      yield* deploy(current, [at])
    }
    yield* verify

    const joining = { id: "n4", address: `127.0.0.1:${(yield* freePorts(1))[0]}` }
    yield* start(old, { id: "n4", members: [joining], joins: true, directory: join(root, "n4"), storage: "files" })
    const advice = "n4 does not support feature level 2. Upgrade effect-raft on n4"
    // The first attempts may end before the node listens.
    const added = yield* Effect.repeat(cli("add", "n4", joining.address, "--timeout", "4s"), {
      until: ({ text }) => text.includes(advice),
      times: 10
    })
    assert.include(added.text, advice)
    assert.include((yield* cli("status")).text, advice)
  }).pipe(Effect.scoped), 900_000)
