/** Tests a cluster with one node each on Node.js, Bun and Deno, and the shutdown on Bun and Deno. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Logger } from "effect"
import { execFileSync } from "node:child_process"
import { writeFileSync } from "node:fs"
import { constants } from "node:os"
import { join } from "node:path"
import { Authority } from "../../packages/transport/test/Certificates.ts"
import * as Child from "../fixtures/Child.ts"
import { KvCluster } from "../fixtures/KvCluster.ts"
import * as Leadership from "../fixtures/Leadership.ts"
import { programOf } from "../fixtures/programs.ts"
import { temporaryDirectory } from "../fixtures/temporaryDirectory.ts"
import * as Mixed from "../upgrade/MixedClients.ts"
import * as Binaries from "./binaries.ts"
import { expected } from "./sealProgram.ts"

const [bun, deno] = [Binaries.bun(), Binaries.deno()]

/** Launch options that start the node with another runtime. */
const launchBy = (runtime: string) => ({ ...Mixed.current.launch, shell: `shift; set -- ${runtime} "$@"` })

type Launches = Readonly<Record<string, Omit<ReturnType<typeof launchBy>, "shell"> & { readonly shell?: string }>>

/** The Bun and Deno nodes are each stopped and then killed, and restart on their data directories. */
const steps = [["n2", "SIGTERM"], ["n3", "SIGTERM"], ["n2", "SIGKILL"], ["n3", "SIGKILL"]] as const

const formCluster = (launches: Launches) =>
  Effect.gen(function*() {
    const cluster = yield* KvCluster.three({ name: "counts" })
    for (const [id, launch] of Object.entries(launches)) yield* cluster.start(id, launch)
    const { clients, stopClients } = yield* Mixed.start(cluster, { current: Mixed.current.service })
    yield* Mixed.progress(cluster, clients)
    for (const [id, signal] of steps) {
      yield* cluster.stop(id, signal)
      yield* Mixed.progress(cluster, clients)
      yield* cluster.start(id, launches[id])
      yield* Leadership.caughtUp(cluster, id)
    }
    yield* stopClients
    Mixed.assertConsistent(clients, yield* Mixed.convergedState(cluster))
  }).pipe(Effect.scoped, Effect.provide(Logger.layer([])))

/** A directory with a certificate for each node. */
const certificates = Effect.map(temporaryDirectory, (directory) => {
  const authority = new Authority("test")
  writeFileSync(join(directory, "authority.pem"), authority.certificate)
  for (const name of ["n1", "n2", "n3"]) {
    const { certificate, key } = authority.issue({ name })
    writeFileSync(join(directory, `${name}.pem`), certificate)
    writeFileSync(join(directory, `${name}.key`), key)
  }
  return directory
})

const { clients, Counts } = Mixed.current.service

/** Starts all nodes with TLS, and sends a command to each. */
const connectWithTls = (launches: Launches) =>
  Effect.gen(function*() {
    const flags = ["--tls", yield* certificates]
    const cluster = yield* KvCluster.three({ name: "counts" })
    for (const [id, launch] of Object.entries(launches)) yield* cluster.start(id, { ...launch, flags })
    for (const node of cluster.nodes) {
      const count = Effect.flatMap(Counts, (counts) => counts.Add({ client: node.id, number: 1 }))
      yield* cluster.eventually(
        `${node.id} accepts a command`,
        Effect.provide(count, clients.clientHttp([Counts], [node]))
      )
    }
    yield* Mixed.convergedState(cluster)
  }).pipe(Effect.scoped, Effect.provide(Logger.layer([])))

describe("nodes on Node, Bun and Deno", () => {
  for (
    const [what, run] of [
      ["form one cluster", formCluster],
      ["accept each other's certificates", connectWithTls]
    ] as const
  ) {
    it.live(what, () => run({ n1: Mixed.current.launch, n2: launchBy(bun), n3: launchBy(`${deno} run -A`) }))
  }
})

describe.each([["Bun", bun, []], ["Deno", deno, ["run", "-A"]]])("on %s", (name, executable, flags) => {
  it.live.each(["SIGTERM", "SIGINT"] as const)(
    "the first %s disposes a runtime and ends the process",
    (signal) =>
      Effect.gen(function*() {
        const child = yield* Child.start(executable, [...flags, programOf("piped"), "runtime"], {
          cwd: yield* temporaryDirectory,
          env: { ...process.env, RAFT_ID: "n1", RAFT_MEMBERS: "n1=unix:n1.sock" },
          timeout: 30_000,
          killSignal: "SIGKILL"
        })
        yield* child.awaitOutput(/^ready$/m)
        const ending = yield* child.stop(signal)
        assert.include(child.output(), "released")
        // If the raised signal does not end the process immediately, the node exits with the equivalent status.
        assert.oneOf(ending, name === "Deno" ? [signal, 128 + constants.signals[signal]] : [signal], child.output())
      })
  )
})

it.each([
  ["Bun", bun, "-e"],
  ["Deno", deno, "eval"]
])("handlers are sealed on %s", (_, executable, flag) => {
  const code = `import("./sealProgram.ts").then(({ run }) => run()).then(console.log)`
  assert.strictEqual(
    execFileSync(executable, [flag, code], { cwd: import.meta.dirname, encoding: "utf8" }).trim(),
    expected
  )
})
