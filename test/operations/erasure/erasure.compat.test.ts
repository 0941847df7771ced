/** `effect-raft erase` during an upgrade. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { join } from "node:path"
import { sources } from "../../fixtures/programs.ts"
import { copyPrograms } from "../../released/Release.ts"
import * as Cluster from "./Cluster.ts"

it.live("names a member on 0.11.0, and deletes no archive", () =>
  Effect.gen(function*() {
    const n2 = join(copyPrograms("1032cb5", [sources.erasure]), "ErasureMember.ts")
    const { archived, cli, deleteMarkers } = yield* Cluster.make("FileStorage", { n2 })
    yield* deleteMarkers
    const before = archived()
    assert.match(before.join(), /n1\/raft\/archive/)
    const { code, err } = yield* cli("erase", "--delete-archive")
    assert.match(err, /Nothing was changed: .*\nn2: it runs a version that does not support this request[^\n]*$/)
    assert.strictEqual(code, 2)
    assert.includeMembers(archived(), before)
  }))

it.live("rewrites the database of a member on 0.12.0, and lists it because that member cannot confirm", () =>
  Effect.gen(function*() {
    const n2 = join(copyPrograms("e80ff1f", [sources.erasure]), "ErasureMember.ts")
    const { deleteMarkers, filesWith, succeed } = yield* Cluster.make("FileStorage", { n2 })
    yield* deleteMarkers
    const out = yield* succeed("erase", "--delete-archive")
    assert.deepStrictEqual(out.match(/n\d: the SQL database/g), ["n2: the SQL database"])
    assert.deepStrictEqual(Object.values(Cluster.markers).flatMap(filesWith), [])
  }))
