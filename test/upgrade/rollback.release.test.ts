/** Upgrades three processes from 0.5.0, rolls them back, upgrades them again and finalizes, all under writes. */
import { Backup, Restoration } from "@effect-raft/storage"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { join } from "node:path"
import { freePorts } from "../fixtures/freePorts.ts"
import { unpack } from "../released/Release.ts"
import * as ShopCluster from "./ShopCluster.ts"

const release = "159a3f6"
const { current, old } = await ShopCluster.programsOf(release, "shop")

it.live("a cluster rolls back to 0.5.0 until it is finalized, and loses no write", () =>
  Effect.gen(function*() {
    const cluster = yield* ShopCluster.make({ current, old })
    const { assertRefused, cli, deploy, failures, nodes, root, verify, writes } = cluster
    const OldBackup: typeof Backup = yield* Effect.promise(() =>
      import(join(unpack(release), "node_modules/@effect-raft/storage/dist/Backup.js"))
    )
    const backUp = Effect.fnUntraced(function*(name: string) {
      const { code, text } = yield* cli("backup", join(root, name))
      assert.strictEqual(code, 0, text)
      return join(root, name)
    })

    yield* deploy(current, [0, 1])
    assert.include((yield* cli("status")).text, "Level 4 needs n3 (not upgraded).")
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
    assert.include((yield* cli("finalize")).text, "is now at feature level 4")
    yield* writes
    yield* verify
    const { alarms, featureLevel } = JSON.parse((yield* cli("status", "--json")).out)
    assert.deepStrictEqual([alarms, featureLevel.current], [[], 4])
    assert.deepStrictEqual(failures(), [])
    const file = yield* backUp("after.backup")
    assert.include((yield* Effect.flip(OldBackup.open(file))).message, "format version 5")
    const restored = { name: "restored", members: [{ id: "r1", address: "127.0.0.1:1" }], restoration: 1 }
    const plan = yield* Restoration.plan((yield* Backup.open(file)).description, restored, "r1")
    assert.strictEqual(plan.snapshot.membership.format, 4)

    for (const at of [0, 2]) {
      yield* assertRefused(at)
      yield* deploy(current, [at])
    }
    yield* verify

    const joining = { id: "n4", address: `127.0.0.1:${(yield* freePorts(1))[0]}` }
    yield* ShopCluster.start(old, {
      id: "n4",
      members: [joining],
      joins: true,
      directory: join(root, "n4"),
      storage: "files"
    })
    const advice = "n4 does not support feature level 4. Upgrade effect-raft on n4"
    // The first attempts may end before the node listens.
    const added = yield* Effect.repeat(cli("add", "n4", joining.address, "--timeout", "4s"), {
      until: ({ text }) => text.includes(advice),
      times: 10
    })
    assert.include(added.text, advice)
    assert.include((yield* cli("status")).text, advice)
  }).pipe(Effect.scoped), 900_000)
