/** `effect-raft erase`, and the other commands that write SQL, during an upgrade. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { join } from "node:path"
import { PassThrough } from "node:stream"
import { Streams } from "../../../packages/cli/src/internal/console/streams.ts"
import { sources } from "../../fixtures/programs.ts"
import { copyPrograms } from "../../released/Release.ts"
import * as Cluster from "./Cluster.ts"

const previous = () => join(copyPrograms("b69da1e", [sources.erasure]), "ErasureMember.ts")

it.live("erases the files of a member on 0.13.0", () =>
  Effect.gen(function*() {
    const cluster = yield* Cluster.make("FileStorage", { n2: previous() }, { featureLevel: 5 })
    yield* cluster.deleteMarkers
    yield* cluster.succeed("erase", "--delete-archive")
    assert.deepStrictEqual(Object.values(Cluster.markers).flatMap(cluster.filesWith), [])
  }))

it.live("on an unfinalized cluster of 0.13.0, the CLI reads, but logs nothing that 0.12.0 cannot replay", () =>
  Effect.gen(function*() {
    const programs = Object.fromEntries(Cluster.ids.map((id) => [id, previous()]))
    const { archived, cli, root, succeed } = yield* Cluster.make("FileStorage", programs, { featureLevel: 4 })
    const before = archived()
    const write = ["sql", "--write", "DELETE FROM users WHERE id = 1 RETURNING id"]
    for (const args of [write, ["erase", "--delete-archive"]]) {
      const { code, err } = yield* cli(...args)
      assert.match(err, /feature level 4.*Run `effect-raft finalize` on 0\.13\.0, or use the CLI/)
      assert.notStrictEqual(code, 0)
    }
    assert.includeMembers(archived(), [...before])
    const output = new PassThrough()
    yield* Effect.provideService(succeed("sql", "SELECT email FROM users"), Streams, { ...yield* Streams, output })
    assert.include(String(output.read()), Cluster.markers.sql)
    assert.include(yield* succeed("status"), "Feature level 4")
    yield* succeed("work")
    yield* succeed("backup", join(root, "backup"))
  }))
