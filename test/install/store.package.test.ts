/** The store of `examples/store`, on the installed tarballs. */
import { assert, it } from "@effect/vitest"
import { Console, Effect, Fiber } from "effect"
import { globSync, renameSync, rmSync } from "node:fs"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { ifComplete } from "../fixtures/completeRun.ts"
import { eventually } from "../fixtures/eventually.ts"
import { typeErrorsIn } from "../released/Release.ts"
import * as Application from "../stacks/Application.ts"
import type { Member } from "./ProcessCluster.ts"
import * as StoreCluster from "./storeCluster.ts"

type Members = ReadonlyArray<Member>

const tokensOf = (value: unknown) => String(value).split(",").slice(0, -1)

const awaitExpiry = (member: Member, key: string) =>
  eventually(`"${key}" has expired on ${member.id}`, member.eventually("read", key), { until: (text) => text === null })

/** Appends unique tokens to one key, so that its value shows each write that is lost or applied twice. */
class Writes {
  acknowledged: Array<string> = []
  sent = 0

  async #write(member: Member): Promise<void> {
    const token = `${this.sent++}`
    await member.request("propose", JSON.stringify({ key: "tokens", text: `${token},` }))
    this.acknowledged.push(token)
    // Timers fire between the commands.
    await member.request("propose", JSON.stringify({ key: `brief ${token}`, text: "x", ttl: 50 }))
  }

  /** Writes through every member while `effect` runs. A failed write is not retried. */
  during<A, E, R>(members: Members, effect: Effect.Effect<A, E, R>) {
    const load = Effect.forEach(
      members,
      (member) => Effect.tryPromise(() => this.#write(member)).pipe(Effect.ignore, Effect.delay(10), Effect.forever),
      { concurrency: "unbounded" }
    )
    const more = Effect.suspend(() => {
      const goal = this.acknowledged.length + 20
      return eventually("20 more writes are acknowledged", () => this.acknowledged.length >= goal)
    })
    return Effect.acquireUseRelease(
      Effect.forkChild(Effect.interruptible(load)),
      () => more.pipe(Effect.andThen(effect), Effect.tap(more)),
      Fiber.interrupt
    )
  }

  /** Asserts that each member has each acknowledged write once, and that the members agree on the order. */
  expectOn = Effect.fnUntraced({ self: this }, function*(members: Members) {
    const acknowledged = [...this.acknowledged]
    let earlier: Array<string> = []
    for (const member of members) {
      const tokens = tokensOf(yield* member.eventually("read", "tokens"))
      assert.includeMembers(tokens, acknowledged, `${member.id} has lost a write`)
      assert.strictEqual(new Set(tokens).size, tokens.length, `${member.id} has applied a write twice`)
      assert.deepStrictEqual(tokens.slice(0, earlier.length), earlier)
      earlier = tokens
      yield* awaitExpiry(member, `brief ${acknowledged[0]}`)
    }
    return earlier
  })
}

const leaderOf = (members: Members) => {
  const leader = Effect.findFirst(
    members,
    (member) => Effect.map(member.eventually("status"), (role) => role === "leader")
  )
  return eventually("a member leads", Effect.flatMap(leader, (found) => Effect.fromOption(found)))
}

const filesSetAside = ({ folder }: Member) => globSync(join(folder, "data/raft/store.db.aside-*"))

it.live("the store compiles, and passes its suite", () =>
  Effect.gen(function*() {
    const directory = yield* StoreCluster.project
    Application.write(directory, Application.strictProject)
    assert.strictEqual(typeErrorsIn(directory), "")
    const printed = yield* Application.run(directory, ["vitest", "run", "--testTimeout=240000"])
    assert.match(printed, /Tests +\d+ passed \(/)
  }))

it.live("the store applies each write once through kills, a wiped node and a restored backup", () =>
  Effect.gen(function*() {
    const { directory, killAll, members, peers, startAll } = yield* StoreCluster.start(3)
    const writes = new Writes()
    const cli = (...args: Array<string>) =>
      Application.run(directory, ["effect-raft", ...args], { RAFT_CLUSTER: "store" })

    const leader = yield* leaderOf(members)
    yield* writes.during(members, Effect.all([leader.eventually("snapshot"), leader.kill, leader.start()]))
    yield* writes.during(members, Effect.andThen(killAll, startAll()))
    yield* writes.expectOn(members)
    assert.deepStrictEqual(members.flatMap(filesSetAside), [])

    // With a snapshot on every member, the empty node cannot catch up from the log alone.
    const wipe = Effect.sync(() => rmSync(join(leader.folder, "data"), { recursive: true }))
    const snapshots = Effect.forEach(members, (member) => member.eventually("snapshot"))
    yield* writes.during(members, Effect.all([snapshots, leader.kill, wipe, leader.start()]))
    const backedUp = yield* writes.expectOn(members)

    // The stores get ahead of the backup, so a node that trusted them would skip the first new commands.
    yield* cli("backup", "store.backup", "--nodes", peers.replaceAll(/n\d=/g, ""))
    const firstDropped = writes.sent
    yield* writes.during(members, Effect.void)
    const dropped = writes.acknowledged.filter((token) => Number(token) >= firstDropped)
    yield* writes.expectOn(members)
    yield* killAll
    yield* cli("restore", "store.backup", "restored", "--cluster", "store-2", "--members", peers)
    for (const { folder, id } of members) {
      for (const file of globSync("store.db*", { cwd: join(folder, "data/raft") })) {
        renameSync(join(folder, "data/raft", file), join(directory, "restored", id, file))
      }
      rmSync(join(folder, "data/raft"), { recursive: true })
      renameSync(join(directory, "restored", id), join(folder, "data/raft"))
    }
    writes.acknowledged = backedUp
    yield* startAll("store-2")
    yield* writes.during(members, Effect.void)

    const tokens = yield* writes.expectOn(members)
    assert.deepStrictEqual(dropped.filter((token) => tokens.includes(token)), [])
    for (const member of members) {
      const [file = assert.fail(`${member.id} has set nothing aside`)] = filesSetAside(member)
      using old = new DatabaseSync(file, { readOnly: true })
      assert.includeMembers(
        tokensOf(old.prepare("SELECT value FROM entries WHERE key = 'tokens'").get()?.["value"]),
        dropped
      )
    }
  }))

/** A restore would write the state at least once. Set `STORE_MEGABYTES` to measure with a larger state. */
const megabytes = Number(process.env["STORE_MEGABYTES"] ?? 4)

for (const size of [1, ...ifComplete(3)]) {
  it.live.skipIf(process.platform !== "linux")(
    `a restart keeps the store of an idle cluster of ${size}`,
    () =>
      Effect.gen(function*() {
        const { killAll, members, startAll } = yield* StoreCluster.start(size)
        const leader = yield* leaderOf(members)
        const text = "x".repeat(250_000)
        const write = (command: object) => leader.eventually("propose", JSON.stringify(command))
        for (let key = 0; key < 4 * megabytes; key++) yield* write({ key: `${key}`, text })
        // The last change is a timer's.
        yield* write({ key: "brief", text: "x", ttl: 1 })
        yield* awaitExpiry(leader, "brief")

        // The second snapshot follows an election, so it ends at a later entry than the store.
        for (const snapshot of ["first", "second"]) {
          for (const member of members) {
            yield* Effect.andThen(member.eventually("read", "0"), member.eventually("snapshot"))
          }
          yield* Effect.andThen(killAll, startAll())
          for (const member of members) {
            assert.strictEqual(yield* member.eventually("read", "brief"), null)
            yield* Console.log(`${member.id} of ${size} wrote ${member.written()} bytes after the ${snapshot} snapshot`)
            assert.isBelow(member.written(), 2_000_000)
          }
        }
        const lastKey = `${4 * megabytes - 1}`
        for (const member of members) assert.include(String(yield* member.eventually("read", lastKey)), text)
      })
  )
}
