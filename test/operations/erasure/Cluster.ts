/** Processes of `ErasureMember.ts`, and `effect-raft` connected to them. */
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { TestConsole } from "effect/testing"
import { fork, spawnSync } from "node:child_process"
import { once } from "node:events"
import { join } from "node:path"
import { effectRaft } from "../../../packages/cli/test/Directory.ts"
import { busyMachine } from "../../fixtures/busyMachine.ts"
import { freePorts } from "../../fixtures/freePorts.ts"
import { programOf } from "../../fixtures/programs.ts"
import { temporaryDirectory } from "../../fixtures/temporaryDirectory.ts"
import type { Request, Settings } from "./ErasureMember.ts"

export const ids = ["n1", "n2", "n3"]

export const markers = { typed: "typed.marker@example.com", sql: "sql.marker@example.com" }

/** The first step of the guide. */
const deletion: ReadonlyArray<Request> = [{ remove: 1 }, { sql: "DELETE FROM users WHERE id = 1" }]

export const run = (...args: ReadonlyArray<string>) => Effect.provide(effectRaft(...args), TestConsole.layer)

/** Starts a process, and waits until it is ready. */
export const launch = Effect.fnUntraced(function*(program: string, settings: Settings) {
  const child = fork(program, [JSON.stringify(settings)], { execArgv: [], stdio: ["ignore", "pipe", "pipe", "ipc"] })
  let output = ""
  for (const stream of [child.stdout, child.stderr]) stream?.on("data", (chunk) => output += chunk)
  const exited = once(child, "exit")
  const end = (signal: NodeJS.Signals) => Effect.promise(() => (child.kill(signal), exited))
  yield* Effect.addFinalizer(() => end("SIGKILL"))
  const waiting = new Map<number, (response: Effect.Effect<unknown, string>) => void>()
  child.on("message", ({ error, id, result }: { id: number; error?: string; result?: unknown }) => {
    waiting.get(id)?.(error === undefined ? Effect.succeed(result) : Effect.fail(error))
  })
  child.on("exit", () => waiting.forEach((resume) => resume(Effect.fail(`${settings.id} exited:\n${output}`))))
  yield* Effect.callback<unknown, string>((resume) => void waiting.set(0, resume))
  const send = (request: Request) =>
    Effect.callback<unknown, string>((resume) => {
      const id = waiting.size
      waiting.set(id, resume)
      child.send({ id, request })
    })
  return { send, stop: end("SIGTERM"), kill: end("SIGKILL") }
})

/** Starts three members that have both markers in their logs, their snapshots and their archives. */
export const make = Effect.fnUntraced(
  function*(storage: Settings["storage"], programs: Record<string, string> = {}, config: Settings["config"] = {}) {
    const root = yield* temporaryDirectory
    const members = (yield* freePorts(3)).map((port, at) => ({ id: `n${at + 1}`, address: `127.0.0.1:${port}` }))
    const nodes = new Map<string, Effect.Success<ReturnType<typeof launch>>>()
    const start = (id: string) =>
      launch(programs[id] ?? programOf("erasure"), {
        id,
        cluster: "raft",
        members,
        directory: join(root, id),
        storage,
        config: { ...busyMachine, ...config }
      }).pipe(Effect.map((started) => void nodes.set(id, started)))
    const node = (id: string) => nodes.get(id) ?? assert.fail(id)
    const cli = (...args: ReadonlyArray<string>) =>
      run(...args, "--nodes", members.map(({ address, id }) => `${id}=${address}`).join())
    const succeed = (...args: ReadonlyArray<string>) =>
      Effect.map(cli(...args), ({ code, err, out }) => (assert.strictEqual(code, 0, err), out))
    /** Another process searches, as the guide does. */
    const filesWith = (marker: string): ReadonlyArray<string> => {
      const { error, stdout } = spawnSync("grep", ["-rlF", marker, "."], { cwd: root, encoding: "utf8" })
      assert.isUndefined(error)
      return stdout.split("\n").filter((line) => line !== "").sort()
    }

    yield* Effect.forEach(ids, start, { concurrency: "unbounded" })
    const { send } = node("n1")
    yield* send({ sql: "CREATE TABLE users (id INTEGER PRIMARY KEY, email TEXT UNIQUE)" })
    yield* send({ sql: `INSERT INTO users VALUES (1, '${markers.sql}'), (2, 'kept@example.com')` })
    yield* send({ save: 1, email: markers.typed })
    for (const id of ids) yield* succeed("snapshot", id)
    yield* send({ save: 2, email: "kept@example.com" })

    const deleteMarkers = Effect.forEach(deletion, (request) => node("n1").send(request))
    const archived = () => filesWith(markers.typed).filter((file) => /\.(?:base|entries)$/.test(file))
    return { archived, root, start, node, cli, succeed, filesWith, deleteMarkers }
  }
)
