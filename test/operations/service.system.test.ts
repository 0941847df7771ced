/**
 * Tests the systemd unit, Dockerfile and Kubernetes manifest of `examples/jobs`, where the tools are available. The
 * node must work as PID 1, and exit with the codes that control systemd's restarts.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { execFile, spawn, spawnSync } from "node:child_process"
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { promisify } from "node:util"
import { freePorts } from "../fixtures/freePorts.ts"
import { programOf, sources } from "../fixtures/programs.ts"

const example = fileURLToPath(new URL("../../examples/jobs/", import.meta.url))
const unit = readFileSync(join(example, "jobs.service"), "utf8")
const container = readFileSync(join(example, "Dockerfile"), "utf8")

const pods = readFileSync(join(example, "kubernetes.yaml"), "utf8")

const settingOf = (name: string): string => new RegExp(`^${name}=(.*)$`, "m").exec(unit)?.[1] ?? ""

/** The unit's command, without the path of Node.js. */
const [, ...command] = settingOf("ExecStart").split(" ")

const temporary = Effect.acquireRelease(
  Effect.sync(() => mkdtempSync(join(tmpdir(), "service-"))),
  (directory) => Effect.sync(() => rmSync(directory, { recursive: true }))
)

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
    JOBS_DATA: yield* temporary,
    JOBS_HOST: "127.0.0.1",
    JOBS_PORT: `${http}`
  }
})

type Settings = Omit<Effect.Success<typeof settings>, "RAFT_MEMBERS">

/** A bundle of the script that the unit runs. */
const program = programOf("jobs")

/** Starts the node as PID 1. `limit` is the maximum file size, in blocks of 512 bytes. */
const start = (env: Settings, limit = "unlimited") =>
  Effect.acquireRelease(
    Effect.sync(() => {
      const limited = ["sh", "-c", `ulimit -f ${limit} && exec "$@"`, "sh", process.execPath, program]
      const child = spawn("unshare", [...namespace, ...limited], { cwd: example, env: { ...process.env, ...env } })
      let log = ""
      for (const output of [child.stdout, child.stderr]) output.on("data", (text: Buffer) => void (log += `${text}`))
      const exited = new Promise<number | null>((resolve) => void child.once("close", resolve))
      /** Signals the node, which is the only child of `unshare`. */
      const signal = (name: NodeJS.Signals) => {
        const children = readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, "utf8")
        for (const id of children.trim().split(" ")) if (id !== "") process.kill(Number(id), name)
      }
      return { child, exited, signal, log: () => log }
    }),
    ({ child, exited, signal }) =>
      Effect.promise(() => {
        if (child.exitCode === null) signal("SIGKILL")
        return exited
      })
  )

const untilReady = ({ JOBS_PORT }: Settings) =>
  Effect.eventually(
    Effect.tryPromise(async () => {
      const { status } = await fetch(`http://127.0.0.1:${JOBS_PORT}/ready`)
      if (status !== 200) throw new Error(`${status}`)
    }).pipe(Effect.tapError(() => Effect.sleep("50 millis")))
  )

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
        JOBS_DATA: yield* temporary,
        JOBS_HOST: "127.0.0.1",
        JOBS_PORT: `${ports[members.length + index]}`
      }
    }))
})

type Started = Effect.Success<ReturnType<typeof start>>

/** Waits until the log matches. */
const logged = Effect.fnUntraced(function*({ child, log }: Started, pattern: RegExp) {
  while (!pattern.test(log())) {
    assert.isNull(child.exitCode, log())
    yield* Effect.sleep(50)
  }
})

const stop = Effect.fnUntraced(function*({ exited, log, signal }: Started) {
  signal("SIGTERM")
  assert.strictEqual(yield* Effect.promise(() => exited), 0, log())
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
      yield* Effect.forEach(settings, untilReady)
      const [first = assert.fail(), second = assert.fail(), third = assert.fail()] = settings
      yield* enqueue(first)
      const [old = ""] = /jobs-0-\w+/.exec(yield* exec(second, "members")) ?? []
      yield* Effect.forEach(nodes, stop, { concurrency: 3 })

      // The pod that created the cluster returns first, with an empty volume.
      const empty = { ...first, JOBS_DATA: yield* temporary }
      const waiting = yield* start(empty)
      yield* logged(waiting, /only once all peers respond/)
      yield* Effect.forEach([second, third], (env) => start(env))
      yield* untilReady(empty)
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

  it("systemd accepts the unit", ({ skip }) => {
    const reason = missing("systemd-analyze", "--version")
    if (reason !== undefined) return skip(reason)
    const directory = mkdtempSync(join(tmpdir(), "service-"))
    try {
      const file = join(directory, "jobs.service")
      // Node.js may be installed at a different path.
      writeFileSync(file, unit.replace("/usr/bin/node", process.execPath))
      const { status, stderr } = spawnSync("systemd-analyze", ["verify", "--man=no", file], { encoding: "utf8" })
      assert.deepStrictEqual([status, stderr], [0, ""])
    } finally {
      rmSync(directory, { recursive: true })
    }
  })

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
      yield* untilReady(env)
      node.signal("SIGTERM")
      assert.strictEqual(yield* Effect.promise(() => node.exited), 0, node.log())

      const other = { ...env, RAFT_ID: "n2", RAFT_MEMBERS: env.RAFT_MEMBERS.replace("n1", "n2"), LOG_FORMAT: "json" }
      const foreign = yield* start(other)
      const code = yield* Effect.promise(() => foreign.exited)
      assert.strictEqual(`${code}`, settingOf("RestartPreventExitStatus"), foreign.log())
      // Log collectors parse each line as JSON, including the last one.
      const last = foreign.log().trim().split("\n").map((line) => JSON.parse(line)).at(-1)
      assert.match(last.message, /belongs to/)

      const full = yield* start(env, "1200")
      yield* untilReady(env)
      yield* Effect.raceFirst(Effect.promise(() => full.exited), Effect.forever(enqueue(env)))
      assert.strictEqual(yield* Effect.promise(() => full.exited), 1, full.log())
      assert.match(full.log(), /the node has stopped \(Storage\)/)
    }).pipe(Effect.scoped))
})
