/** `effect-raft call` beside members of 0.8.0, which cannot serve it. */
import { assert, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { MemoryNetwork, MemoryStorage } from "effect-raft"
import { Transport } from "effect-raft/Transport"
import { join } from "node:path"
import { importProgram } from "../../../../../test/released/Release.ts"
import * as WorkCluster from "../work/WorkCluster.ts"
import * as Current from "./Vault.ts"

const Released = await importProgram<typeof Current>("b34df1e", join(import.meta.dirname, "Vault.ts"))

const open = ["app/Vault", "Open", "{}", "--write"]

it.effect("names a member of 0.8.0 as too old", () =>
  WorkCluster.run(Effect.gen(function*() {
    const { cli } = yield* WorkCluster.make(Released.node)
    const { code, err } = yield* cli("call", ...open)
    assert.match(err, /n\d.*too old/)
    assert.strictEqual(code, 2)
  })))

it.effect("uses the one upgraded member, whose history 0.8.0 reads after a rollback", () =>
  WorkCluster.run(Effect.gen(function*() {
    const transport = Layer.succeed(Transport, { join: (yield* MemoryNetwork.MemoryNetwork).join })
    const disk = MemoryStorage.layerDisk(MemoryStorage.makeDisk())
    const { cli, n3 } = yield* WorkCluster.make((options) =>
      options.id === "n3" ? Layer.provide(Current.node(options), disk) : Released.node(options)
    )
    yield* Effect.sleep("3 seconds")
    assert.strictEqual((yield* cli("transfer", "n1")).code, 0)
    const { code, err, out } = yield* cli("call", ...open)
    assert.strictEqual(code, 0, err)
    assert.deepStrictEqual(JSON.parse(out), { count: 1, key: "<redacted>" })
    yield* Effect.delay(n3.stop, "2 seconds")
    yield* Layer.build(Layer.provide(Released.node({ id: "n3" }), [disk, transport]))
    for (const id of ["n1", "n3"]) {
      const events = yield* Effect.provide(Released.historyOf(id), transport)
      assert.include(events.map(({ message }) => message), "the command app/Vault.Open was requested")
    }
  })))
