/** The upgrade of three processes whose cluster 0.5.0 created, through the previous release. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { FeatureLevel } from "effect-raft/engine"
import { join } from "node:path"
import { eventually } from "../fixtures/eventually.ts"
import { latest } from "../released/Release.ts"
import * as Library from "../routine/Library.ts"
import * as ShopCluster from "./ShopCluster.ts"
import { assertEqualHashes } from "./storedHashes.ts"

const programs = {
  ...await ShopCluster.programsOf(latest, "shopOnRaftNode"),
  founder: await ShopCluster.founderOf("159a3f6")
}

it.live(
  "a cluster that 0.5.0 created is finalized on the previous release, upgraded under load, rolls back one release, and is finalized",
  () =>
    Effect.gen(function*() {
      const { current, founder, old } = programs
      const cluster = yield* ShopCluster.make(programs)
      assert.strictEqual((yield* cluster.status).featureLevel.current, 4)
      const { cli } = yield* Library.released
      assert.include((yield* cluster.cliOf(cli)("finalize")).text, `is now at feature level ${FeatureLevel.oldest}`)

      for (const program of [current, old, current]) {
        yield* cluster.deploy(program)
        yield* cluster.verify
        const { alarms, featureLevel } = yield* cluster.status
        assert.deepStrictEqual([alarms, featureLevel.current], [[], FeatureLevel.oldest])
        yield* assertEqualHashes(cluster.nodes.map(({ settings }) => join(settings.directory, "app.db")))
      }
      assert.include((yield* cluster.cli("finalize")).text, `is now at feature level ${FeatureLevel.newest}`)
      yield* Effect.andThen(cluster.writes, cluster.verify)
      assert.deepStrictEqual(cluster.failures(), [])

      // A member that was forgotten on 0.5.0 learns the remedy, and so does the operator of the others.
      yield* cluster.assertRefused(2)
      const forgotten = yield* ShopCluster.start(founder, {
        ...cluster.nodes[2]!.settings,
        directory: join(cluster.root, "forgotten")
      })
      for (const nodes of [[forgotten], cluster.nodes.slice(0, 2)]) {
        const log = () => nodes.map(({ seen }) => seen.log).join("\n")
        yield* eventually("the log names the remedy", () => assert.include(log(), "Upgrade all members to 0.13.0"))
      }
    }).pipe(Effect.scoped),
  1_500_000
)
