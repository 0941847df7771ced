/**
 * Tests that a deployed custom state machine with a timer gains and loses `disk` in rolling restarts under load, and
 * that this version opens what released versions have stored for it.
 */
import { assert, it } from "@effect/vitest"
import { Console, Effect, Fiber } from "effect"
import { execFile } from "node:child_process"
import { join } from "node:path"
import { promisify } from "node:util"
import * as Child from "../../fixtures/Child.ts"
import { ifComplete } from "../../fixtures/completeRun.ts"
import { eventually } from "../../fixtures/eventually.ts"
import { freePorts } from "../../fixtures/freePorts.ts"
import { programOf, sources } from "../../fixtures/programs.ts"
import { temporaryDirectory } from "../../fixtures/temporaryDirectory.ts"
import { bundleProgram } from "../../released/bundleProgram.ts"
import { latest, releasesSince, variantsOf } from "../../released/Release.ts"
import { copyOf, outputOf, printedIn } from "./archivedData.ts"
import { ids, type Store } from "./Savings.ts"
import type { Report } from "./SavingsMember.ts"
import { onThisVersion } from "./storedPrograms.ts"
import type { Printed } from "./StoredSavings.ts"

const released = await bundleProgram(latest, sources.savings, join(import.meta.dirname, "Savings.ts"))
const current = programOf("savings")

const request = <A>(port: number, path: string) =>
  Effect.tryPromise(async (signal): Promise<A> => {
    const response = await fetch(`http://127.0.0.1:${port}${path}`, { signal })
    const text = await response.text()
    if (!response.ok) throw new Error(text)
    return JSON.parse(text)
  })

/** A member's process, and a client that sends each deposit to that member once. */
const makeMember = Effect.fnUntraced(function*(cwd: string, id: string, port: number) {
  const acknowledged: Array<string> = []
  let sent = 0
  const children: Array<Child.Child> = []
  const running = () => children.at(-1) ?? assert.fail(`${id} has not started`)
  const log = () => children.map(({ stderr }) => stderr()).join("")

  const start = Effect.fnUntraced(function*(store: Store) {
    const args = [store === "disk" ? current : released, id, store, String(port)]
    children.push(yield* Child.start(process.execPath, args, { cwd }))
  })
  const deposit = Effect.suspend(() => {
    const name = `${id}-${sent++}`
    return Effect.map(request(port, `/deposit/${name}`), () => acknowledged.push(name))
  })
  const inTime = <A>(attempt: Effect.Effect<A, unknown>) =>
    Effect.suspend(() => running().whileRunning(eventually(`${id} serves requests`, attempt, { within: 30_000 }))).pipe(
      Effect.tapDefect(() => Console.error(log()))
    )
  const report = Effect.tap(
    inTime(request<Report>(port, "/report")),
    ({ alarms }) => Effect.sync(() => assert.deepStrictEqual(alarms, [], log()))
  )
  const serve = Effect.suspend(() => {
    const goal = acknowledged.length + 10
    return inTime(Effect.sync(() => acknowledged.length >= goal))
  })
  const restart = (store: Store, signal: NodeJS.Signals) =>
    report.pipe(Effect.andThen(() => running().stop(signal)), Effect.andThen(start(store)))
  const load = Effect.forever(Effect.andThen(Effect.ignore(deposit), Effect.sleep(10)))
  const snapshot = inTime(request(port, "/snapshot"))
  return { acknowledged, deposit: inTime(deposit), load, report, restart, serve, snapshot, start }
})

it.live("members gain `disk` in an upgrade, lose it in a rollback, gain it again, and apply each change once", () =>
  Effect.gen(function*() {
    const [cwd, ports] = [yield* temporaryDirectory, yield* freePorts(3)]
    const members = yield* Effect.forEach(ids, (id, at) => makeMember(cwd, id, ports[at]!))
    yield* Effect.forEach(members, ({ start }) => start("file"))
    const load = yield* Effect.forkChild(Effect.forEach(members, ({ load }) => load, { concurrency: "unbounded" }))
    yield* Effect.forEach(members, ({ serve }) => serve)

    // After the rollback, the third member keeps its state in memory, so its next version finds an outdated file.
    const rollouts = [["disk", "disk", "disk"], ["file", "file", "memory"], ["disk", "disk", "disk"]] as const
    for (const stores of rollouts) {
      for (const [at, member] of members.entries()) {
        yield* member.snapshot
        yield* member.serve
        yield* member.restart(stores[at]!, "SIGTERM")
        yield* member.serve
        const { calls } = yield* member.report
        assert.isAbove(calls.restores, 0, "the new version reads a snapshot of the old one")
      }
    }

    // Without load, the member misses no entries that the leader could compact, so it needs no snapshot.
    yield* Fiber.interrupt(load)
    const last = members[2]!
    yield* last.snapshot
    yield* last.restart("disk", "SIGKILL")
    assert.deepInclude((yield* last.report).calls, { restores: 0, resets: 0 })
    yield* last.deposit

    const reports = yield* Effect.forEach(members, ({ report }) =>
      Effect.repeat(Effect.delay(report, 20), {
        until: ({ account, calls }) => account.owed.length === 0 && calls.comparisons > 0
      }))
    const { account } = reports[0]!
    for (const report of reports) assert.deepStrictEqual(report.account, account)
    const names = new Set(account.deposits.map(({ name }) => name))
    assert.strictEqual(names.size, account.deposits.length, "no deposit is doubled")
    assert.deepStrictEqual(members.flatMap(({ acknowledged }) => acknowledged).filter((name) => !names.has(name)), [])
    assert.isAbove(account.payments, 30)
  }).pipe(Effect.scoped))

const folders = ["savings-idle", "savings-killed"]

/** Each member continues with the account in its file, without a restore or a reset. */
const expectKept = Effect.fnUntraced(function*(cwd: string) {
  const { after: stored } = printedIn<Printed>(cwd)[0]!
  const printed = yield* outputOf<Printed>(cwd, onThisVersion("StoredSavings.ts"), "deposit")
  const { after } = printed[0]!
  assert.deepStrictEqual(printed, ids.map(() => ({ before: stored, after, restores: 0, resets: 0, alarms: [] })))
  assert.isNotEmpty(stored.deposits)
  assert.deepStrictEqual(after.deposits.slice(0, -3), stored.deposits)
  assert.strictEqual(after.payments, 3 * after.deposits.length)
})

it.live.each(
  releasesSince("0.12.0").flatMap((release) => variantsOf(release, folders).map((name) => ({ release, name })))
)(
  "the members keep the state that $release has stored in $name",
  ({ name, release }) => Effect.scoped(Effect.flatMap(copyOf(release, name), expectKept))
)

// A release archives its data only after its tests have passed, so try the writer beforehand.
it.live.each(ifComplete("SavingsWriter.ts"))(
  "the members keep the state that %s stores with this version",
  (name) =>
    Effect.gen(function*() {
      const [folder, writer] = [yield* temporaryDirectory, join(import.meta.dirname, name)]
      yield* Effect.promise(() => promisify(execFile)(process.execPath, [writer, folder]))
      yield* Effect.forEach(folders, (name) => expectKept(join(folder, name)), { concurrency: "unbounded" })
    }).pipe(Effect.scoped)
)
