/**
 * Tests the systemd unit, Dockerfile and Kubernetes manifest of `examples/jobs`, where the tools are available. The
 * node must work as PID 1, and exit with the codes that control systemd's restarts.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { execFile, spawnSync } from "node:child_process"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { promisify } from "node:util"
import * as Child from "../fixtures/Child.ts"
import { eventually } from "../fixtures/eventually.ts"
import { freePorts } from "../fixtures/freePorts.ts"
import { programOf, sources } from "../fixtures/programs.ts"
import { temporaryDirectory } from "../fixtures/temporaryDirectory.ts"

const example = fileURLToPath(new URL("../../examples/jobs/", import.meta.url))
const unit = readFileSync(join(example, "jobs.service"), "utf8")
const container = readFileSync(join(example, "Dockerfile"), "utf8")

const pods = readFileSync(join(example, "kubernetes.yaml"), "utf8")

const settingOf = (name: string): string => new RegExp(`^${name}=(.*)$`, "m").exec(unit)?.[1] ?? ""

/** The unit's command, without the path of Node.js. */
const [, ...command] = settingOf("ExecStart").split(" ")

/** Returns why a tool is unavailable, or undefined if it works. */
const missing = (tool: string, ...args: ReadonlyArray<string>): string | undefined => {
  const { error, status, stderr } = spawnSync(tool, args, { encoding: "utf8" })
  return status === 0 ? undefined : `${tool} is unavailable: ${error?.message ?? stderr}`
}

const namespace = ["--map-root-user", "--pid", "--fork", "--mount-proc"]

/** The settings of a single-node cluster. */
const settings = Effect.gen(function*() {
  const [raft, http] = yield* freePorts(2)
  return {
    RAFT_ID: "n1",
    RAFT_MEMBERS: `n1=127.0.0.1:${raft}`,
    RAFT_TCP_LISTEN: `127.0.0.1:${raft}`,
    JOBS_DATA: yield* temporaryDirectory,
    JOBS_HOST: "127.0.0.1",
    JOBS_PORT: `${http}`
  }
})

type Settings = Omit<Effect.Success<typeof settings>, "RAFT_MEMBERS">

/** A bundle of the script that the unit runs. */
const program = programOf("jobs")

/** Starts the node as PID 1. `limit` is the maximum file size, in blocks of 512 bytes. */
const start = Effect.fnUntraced(function*(env: Settings, limit = "unlimited") {
  const limited = ["sh", "-c", `ulimit -f ${limit} && exec "$@"`, "sh", process.execPath, program]
  const child = yield* Child.start("unshare", [...namespace, ...limited], {
    cwd: example,
    env: { ...process.env, ...env }
  })
  /** Signals the node, which is the only child of `unshare`, and waits for its end. */
  const stop = (signal: NodeJS.Signals) =>
    Effect.suspend(() => {
      const { pid } = child.process
      const children = child.isRunning() ? readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8") : ""
      for (const id of children.trim().split(" ")) if (id !== "") process.kill(Number(id), signal)
      return child.exited
    })
  // The node would survive a kill of `unshare`.
  yield* Effect.addFinalizer(() => stop("SIGKILL"))
  const status = Effect.tryPromise(async () => (await fetch(`http://127.0.0.1:${env.JOBS_PORT}/ready`)).status)
  const ready = eventually(`${env.RAFT_ID} is ready`, status, { until: (code) => code === 200, every: 50 })
  return { ...child, ready: child.whileRunning(ready), stop }
})

let jobs = 0

/** Enqueues a job. Ignores connection errors, because the node may exit. */
const enqueue = ({ JOBS_PORT }: Settings) =>
  Effect.promise(async () => {
    jobs++
    const request = { method: "PUT", body: "x".repeat(10_000) }
    const response = await fetch(`http://127.0.0.1:${JOBS_PORT}/jobs/${jobs}`, request).catch(() => undefined)
    assert.notStrictEqual(response?.status, 400)
  })

/** The settings that Kubernetes gives the nodes, with local addresses. */
const onKubernetes = Effect.gen(function*() {
  const [, name = "", names = ""] =
    /kind: StatefulSet\nmetadata: \{ name: (\w+) \}[^]*RAFT_PEERS\s+value: "([^"]*)"/.exec(pods) ?? []
  const members = names.split(/,\\\s+/).map((member) => member.split("="))
  const ports = yield* freePorts(2 * members.length)
  const here = members.map(([id], index) => `${id}=127.0.0.1:${ports[index]}`).join()
  return yield* Effect.forEach(members, ([id, address], index) =>
    Effect.gen(function*() {
      assert.deepStrictEqual([id, address], [`${name}-${index}`, `${name}-${index}.${name}.$(NAMESPACE).svc:7101`])
      return {
        RAFT_ID: id ?? "",
        RAFT_PEERS: here,
        RAFT_AUTO_MEMBERSHIP: /RAFT_AUTO_MEMBERSHIP, value: "(.*?)"/.exec(pods)?.[1],
        RAFT_TCP_LISTEN: `127.0.0.1:${ports[index]}`,
        JOBS_DATA: yield* temporaryDirectory,
        JOBS_HOST: "127.0.0.1",
        JOBS_PORT: `${ports[members.length + index]}`
      }
    }))
})

const terminate = Effect.fnUntraced(function*({ output, stop }: Effect.Success<ReturnType<typeof start>>) {
  assert.strictEqual(yield* stop("SIGTERM"), 0, output())
})

/** Runs the CLI as `kubectl exec` does, in a pod's environment. */
const exec = (env: Settings, ...args: ReadonlyArray<string>) =>
  Effect.promise(async () =>
    (await promisify(execFile)(process.execPath, [programOf("effect-raft"), ...args], { env })).stdout
  )

describe("the deployment files", () => {
  it.live("the Kubernetes pods bootstrap a cluster and replace a lost volume by themselves", ({ skip }) =>
    Effect.gen(function*() {
      const reason = missing("unshare", ...namespace, "true")
      if (reason !== undefined) return skip(reason)
      const settings = yield* onKubernetes
      assert.include(pods, `replicas: ${settings.length}\n`)
      assert.include(container, "EXPOSE 7101 8080")
      assert.include(pods, "path: /ready, port: 8080")
      // Without a tag, Kubernetes pulls from the registry at each start and would not find a local image.
      assert.match(pods, /image: \S+:\S+/)
      const nodes = yield* Effect.forEach(settings, (env) => start(env))
      yield* Effect.forEach(nodes, ({ ready }) => ready, { concurrency: 3 })
      const [first = assert.fail(), second = assert.fail(), third = assert.fail()] = settings
      yield* enqueue(first)
      const [old = ""] = /jobs-0-\w+/.exec(yield* exec(second, "members")) ?? []
      yield* Effect.forEach(nodes, terminate, { concurrency: 3 })

      // The pod that created the cluster returns first, with an empty volume.
      const empty = { ...first, JOBS_DATA: yield* temporaryDirectory }
      const waiting = yield* start(empty)
      yield* waiting.awaitOutput(/only once all peers respond/)
      yield* Effect.forEach([second, third], (env) => start(env))
      yield* waiting.ready
      const { status } = yield* Effect.promise(() => fetch(`http://127.0.0.1:${empty.JOBS_PORT}/jobs/${jobs}`))
      assert.strictEqual(status, 200)
      const members = yield* exec(empty, "members")
      assert.notInclude(members, old)
      assert.match(members, /jobs-0-\w+ +\S+ +yes/)
    }).pipe(Effect.scoped))

  it("the Kubernetes pods outlive a DNS cache and have room for the archive", () => {
    const numberAt = (pattern: RegExp) => Number(pattern.exec(pods)?.[1])
    const pause = numberAt(/preStop: .*\[sleep, "(\d+)"\]/)
    assert.isAtLeast(pause, 30)
    assert.isAtLeast(numberAt(/terminationGracePeriodSeconds: (\d+)/), pause + 10)
    // The archive's default budget is at least 2 GiB.
    assert.isAbove(numberAt(/storage: (\d+)Gi/), 3)
  })

  it("a drain leaves each Kubernetes pod its own machine, and evicts one pod at a time", () => {
    const replicas = Number(/^ {2}replicas: (\d+)/m.exec(pods)?.[1])
    assert.include(pods, ` minDomains: ${replicas}\n`)
    assert.include(pods, "nodeTaintsPolicy: Honor")
    assert.include(pods, `{ minAvailable: ${replicas - 1},`)
  })

  it.live("systemd accepts the unit", ({ skip }) =>
    Effect.gen(function*() {
      const reason = missing("systemd-analyze", "--version")
      if (reason !== undefined) return skip(reason)
      const file = join(yield* temporaryDirectory, "jobs.service")
      // Node.js may be installed at a different path.
      writeFileSync(file, unit.replace("/usr/bin/node", process.execPath))
      const { status, stderr } = spawnSync("systemd-analyze", ["verify", "--man=no", file], { encoding: "utf8" })
      assert.deepStrictEqual([status, stderr], [0, ""])
    }))

  it("the container runs the same script as the unit, without a shell", () => {
    assert.deepStrictEqual(command.map((path) => join(example, path)), [sources.jobs])
    assert.include(container, `\nCMD ${JSON.stringify(["node", ...command]).replaceAll(",", ", ")}\n`)
  })

  it("the container pins the Effect versions that the example was tested with", () => {
    const { dependencies }: { readonly dependencies: Readonly<Record<string, string>> } = JSON.parse(
      readFileSync(join(example, "package.json"), "utf8")
    )
    for (const name of ["effect", "@effect/platform-node"]) {
      assert.include(container, ` ${name}@${dependencies[name]} `)
    }
  })

  it.live("the node exits with the codes that the service manager expects", ({ skip }) =>
    Effect.gen(function*() {
      const reason = missing("unshare", ...namespace, "true")
      if (reason !== undefined) return skip(reason)
      const env = yield* settings

      const node = yield* start(env)
      yield* node.ready
      yield* terminate(node)

      const other = { ...env, RAFT_ID: "n2", RAFT_MEMBERS: env.RAFT_MEMBERS.replace("n1", "n2"), LOG_FORMAT: "json" }
      const foreign = yield* start(other)
      const code = yield* foreign.exited
      assert.strictEqual(`${code}`, settingOf("RestartPreventExitStatus"), foreign.output())
      // Log collectors parse each line as JSON, including the last one.
      const last = foreign.output().trim().split("\n").map((line) => JSON.parse(line)).at(-1)
      assert.match(last.message, /belongs to/)

      const full = yield* start(env, "1200")
      yield* full.ready
      yield* Effect.raceFirst(full.exited, Effect.forever(enqueue(env)))
      assert.strictEqual(yield* full.exited, 1, full.output())
      assert.match(full.output(), /the node has stopped \(Storage\)/)
    }).pipe(Effect.scoped))
})
