/** Whether the first peer creates a cluster on an empty volume, with its peers on an in-memory network. */
import { assert, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { Transport } from "effect-raft/Transport"
import * as Logs from "../../../../test/fixtures/Logs.ts"
import { temporaryDirectory } from "../../../../test/fixtures/temporaryDirectory.ts"
import * as TestNodes from "../../../../test/fixtures/TestNodes.ts"
import * as VolumeIdentity from "../../src/internal/volumeIdentity.ts"

const peers = ["n1", "n2", "n3"].map(TestNodes.member)

/** The addresses of the cluster that n1 would create. */
const initialMembers = ({ network }: TestNodes.TestNodes) =>
  Effect.flatMap(
    temporaryDirectory,
    (directory) => VolumeIdentity.of({ directory, path: directory, isVolatile: false }, { id: "n1" }, peers)
  ).pipe(
    Effect.map((identity) =>
      "bootstrap" in identity ? identity.bootstrap?.members.map(({ address }) => address) : undefined
    ),
    Effect.provideService(Transport, Transport.of({ join: network.join }))
  )

it.effect("creates no second cluster after it has lost its volume", () =>
  Effect.gen(function*() {
    const nodes = yield* TestNodes.make()
    yield* Effect.andThen(nodes.awaitLeader, nodes.stop("n1"))
    assert.isUndefined(yield* yield* TestNodes.result(initialMembers(nodes)))
  }))

it.effect("waits for a peer that starts late", () =>
  Effect.gen(function*() {
    const nodes = yield* TestNodes.make({ ids: [] })
    yield* nodes.start("n2")
    const creating = yield* Effect.forkChild(initialMembers(nodes))
    yield* yield* TestNodes.result(Effect.sleep("10 seconds"))
    yield* nodes.start("n3")
    assert.deepStrictEqual(yield* yield* TestNodes.result(Fiber.join(creating)), ["n1", "n2", "n3"])
  }))

it.effect("names `replicas` first while it waits for its peers", () =>
  Effect.gen(function*() {
    const lines: Array<string> = []
    yield* Effect.forkChild(Effect.provide(initialMembers(yield* TestNodes.make({ ids: [] })), Logs.into(lines)))
    yield* yield* TestNodes.result(Effect.sleep("15 seconds"))
    assert.match(lines.join("\n"), /`replicas`.*`podManagementPolicy/)
  }))
