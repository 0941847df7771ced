/** What a production node prints with Effect's default logger. */
import { RaftNode } from "@effect-raft/node"
import { assert, it } from "@effect/vitest"
import { ConfigProvider, Console, Context, Effect, Layer, Runtime, Schema } from "effect"
import { MemoryStorage, Raft, RaftConfig, Replicated } from "effect-raft"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { format } from "node:util"
import { busyMachine } from "../../../test/fixtures/busyMachine.ts"
import { eventually } from "../../../test/fixtures/eventually.ts"
import { freePorts } from "../../../test/fixtures/freePorts.ts"
import { temporaryDirectory } from "../../../test/fixtures/temporaryDirectory.ts"

const makeHost = Effect.fnUntraced(function*(layers: RaftNode.Layers = {}) {
  const directory = yield* temporaryDirectory
  const [stdout, stderr] = [new Array<string>(), new Array<string>()]
  const into = (records: Array<string>) => (...args: ReadonlyArray<unknown>) => void records.push(format(...args))
  const node = (env: Record<string, string> = {}) =>
    Layer.provide(RaftNode.layer([], { ...layers, directory, exitOnFatal: false }), [
      RaftConfig.layer(busyMachine),
      ConfigProvider.layer(ConfigProvider.fromEnvRecord({ RAFT_TCP_LISTEN: "127.0.0.1:0", ...env })),
      Layer.succeed(Console.Console, { ...console, log: into(stdout), error: into(stderr) })
    ])
  const count = (text: string) => [...stdout, ...stderr].join().split(text).length - 1
  return { count, directory, node, stderr, stdout }
})

const run = <A, E>(node: Layer.Layer<A, E>) => Effect.scoped(Layer.build(node))

it.live("logs one line at each start, which says whether it created a cluster", () =>
  Effect.gen(function*() {
    const { directory, node, stderr } = yield* makeHost()
    yield* Effect.andThen(run(node()), run(node()))
    assert.lengthOf(stderr, 2)
    assert.include(stderr[0], `its data in ${directory}: it created a new cluster`)
    assert.match(stderr[1] ?? "", /^.* n1 started at .* it resumes at entry \d+ \(members: n1\).*$/)
    assert.include((yield* Effect.flip(run(node({ RAFT_CLUSTER: "shop" })))).message, "(RAFT_CLUSTER) back to raft")
  }))

it.live("logs no data directory if the storage is in memory", () =>
  Effect.gen(function*() {
    const { count, directory, node } = yield* makeHost({ storage: MemoryStorage.layer })
    yield* run(node())
    assert.deepStrictEqual(["its data in memory: it created", directory].map(count), [1, 0])
  }))

it.live("logs a failed start once, and runMain does not repeat it", () =>
  Effect.gen(function*() {
    class Counter extends Replicated.Service<Counter>()("app/Counter", {
      state: Schema.Int,
      commands: { Add: Replicated.command({ success: Schema.Int }) },
      queries: {}
    }) {}
    const { count, directory, node } = yield* makeHost()
    const services = [Counter.toLayer(0, { Add: (total) => [total + 1, total] })] as const
    const first = RaftNode.layer(services, { directory, listen: "127.0.0.1:0", exitOnFatal: false })
    yield* Effect.provide(Counter.use((counter) => counter.Add()), first)
    for (const starts of [1, 2]) {
      assert.isFalse(Runtime.getErrorReported(yield* Effect.flip(run(node()))))
      assert.strictEqual(count(`Replicated.retired("app/Counter")`), starts)
    }
    assert.strictEqual(count("stop it cleanly"), 0)
    assert.isFalse(Runtime.getErrorReported(yield* Effect.flip(run(node({ RAFT_ID: "" })))))
    assert.strictEqual(count("RAFT_ID is empty"), 1)
  }))

it.live("connects with any line ending in the secret, and logs connections and its removal on one line", () =>
  Effect.gen(function*() {
    const [secret, file] = ["0123456789abcdef", join(yield* temporaryDirectory, "secret")]
    writeFileSync(file, `${secret}\r\n`)
    const ports = yield* freePorts(3)
    const members = ports.map((port, at) => `n${at + 1}=127.0.0.1:${port}`).join()
    const { count, node, stdout } = yield* makeHost()
    const settings = (at: number) => ({
      RAFT_ID: `n${at + 1}`,
      RAFT_MEMBERS: members,
      RAFT_TCP_LISTEN: `127.0.0.1:${ports[at]}`
    })
    const nodes = yield* Effect.forEach(
      [
        node({ ...settings(0), RAFT_TCP_SECRET_FILE: file }),
        (yield* makeHost()).node({ ...settings(1), RAFT_TCP_SECRET: `${secret}\r` }),
        (yield* makeHost()).node({ ...settings(2), RAFT_TCP_SECRET: secret })
      ],
      (each) => Effect.map(Layer.build(each), (services) => Context.get(services, Raft.Raft)),
      { concurrency: 3 }
    )
    yield* eventually("n1 is removed", Effect.firstSuccessOf(nodes.map((raft) => raft.remove("n1"))))
    const removal = "n1 was removed from the cluster. Unless"
    yield* eventually("n1 logs its removal", () => count(removal) > 0)
    assert.deepStrictEqual([removal, "creates a new cluster of n1, n2, n3", secret].map(count), [1, 1, 0])
    assert.isAbove(count(": connected { cluster: 'raft', node: 'n1', peer: 'n"), 0)
    assert.deepStrictEqual(stdout.filter((record) => record.includes("\n")), [])
  }))
